// The banner of every page: can clients write? Below that stand the outage, the pauses, the losses
// and the warnings. None of them depends on another one.
import type { ComponentChildren, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { ActionButton } from './acting';
import { useSettledAdvice } from './advice';
import { type ApiError, onServer } from './api';
import { capital, isTime, time } from './format';
import { type LastAnswer, type Live, type Overview, clustersOf } from './live';
import { useOtherNodes } from './nodes';
import { Pauses } from './notices';
import { Warnings } from './preview';
import { clusterLink, recoveryLink } from './router';
import { Steps, forOperator } from './steps';
import type { Availability as Answer, LossNotice, NodeStatus } from './types';
import { Command, Facts, Name, Since, Status, type Tone, marked, prose } from './ui';

const tones: Record<string, Tone> = { yes: 'ok', standby: 'ok', partly: 'bad', no: 'bad', unknown: 'unknown' };

export const toneOf = (answer: Pick<Answer, 'possible'>): Tone => tones[answer.possible] ?? 'unknown';

function headlineOf({ data, lost, isCurrent }: Live<Overview>): string {
  if (lost) return 'It is unknown whether clients can write';
  if (!isCurrent) return 'Loading…';
  return data?.availability.headline ?? 'This cluster does not exist';
}

export function Banner({ live, path }: { live: Live<Overview>; path: ComponentChildren }): JSX.Element {
  const headline = headlineOf(live);
  useEffect(() => {
    document.title = `${headline} – Remora`;
  }, [headline]);
  const nodes = useOtherNodes(live.data);
  const data = live.isCurrent ? live.data : undefined;
  const actions = useSettledAdvice(data?.availability.actions, data?.availability.since);
  const answer = data && { ...data.availability, actions };
  const hasLost = !!answer?.losses?.some(({ certainty }) => certainty === 'known');
  const isBad = answer?.has_no_leader || answer?.has_no_reader || hasLost;
  const tone = isBad ? 'bad' : answer ? toneOf(answer) : 'unknown';
  const look = data && answer ? lookOf(tone, answer, data) : live.lost ? 'is-unknown' : '';
  return (
    <div class={`answer ${look}`}>
      <div class="page">
        {path && <p class="path">{path}</p>}
        <div role="status">
          <h1 class={`st ${tone}`}>
            {headline}
            {answer?.has_no_reader && ', and no server gets reads'}
            {hasLost && answer?.possible === 'yes' && ', but transactions were lost'}
          </h1>
        </div>
        {live.lost && <Lost error={live.lost} last={live.last} nodes={nodes} />}
        {data && answer && <Lines answer={answer} data={data} isCalm={look === 'is-ok'} />}
      </div>
    </div>
  );
}

/** Green only if there is nothing to know. */
function lookOf(tone: Tone, answer: Answer, data: Overview): string {
  const waits = answer.possible === 'no' && !!forOperator(answer.actions); // nobody can write until a person acts
  if (tone === 'bad') return waits ? 'is-bad is-all' : 'is-bad';
  if (tone !== 'ok') return 'is-unknown';
  if (answer.warnings?.length || answer.losses?.length || hasUrgentFinding(data)) return 'is-warn';
  const isHeld = clustersOf(data).some(({ paused, observed }) => paused || observed);
  return isHeld || answer.work ? 'is-planned' : 'is-ok';
}

function Lines({ answer, data, isCalm }: { answer: Answer; data: Overview; isCalm: boolean }): JSX.Element {
  const cluster = 'name' in data ? data : undefined;
  const isOff = cluster?.readiness.level === 'off' && !cluster.paused && !cluster.observed;
  const hasDetails = answer.possible !== 'yes' || !!answer.cause;
  return (
    <>
      {answer.reservation && <p class="muted">Not certain: {answer.reservation}.</p>}
      <Pauses clusters={clustersOf(data)} isFleet={!cluster} />
      {answer.news && (
        <p class="warning">
          {marked(answer.news)}{' '}
          {answer.news_recovery && <a href={recoveryLink(answer.news_recovery)}>See the record</a>}
        </p>
      )}
      {answer.reverted && <p class="warning">Reverted {marked(answer.reverted)}</p>}
      {answer.work && <p class="warning">Planned work: {answer.work}.</p>}
      {answer.losses?.map((loss) => (
        <Loss key={loss.recovery} loss={loss} />
      ))}
      <Warnings list={answer.warnings} isVerbatim />
      {hasDetails && <Details answer={answer} />}
      {!hasDetails && isOff && <p class="warning">If the primary fails now, Remora will not fail over.</p>}
      {!hasDetails && hasUrgentFinding(data) && <p class="warning">There are findings that need attention.</p>}
      {!hasDetails && !isOff && isCalm && <p class="muted">Nothing to do now.</p>}
    </>
  );
}

/** A finding does not always cause a warning. */
function hasUrgentFinding(data: Overview): boolean {
  const priorities =
    'name' in data
      ? data.findings?.map(({ priority, is_planned }) => (is_planned ? 0 : priority))
      : data.clusters?.map(({ findings }) => findings.priority);
  return !!priorities?.some((priority) => priority > 0 && priority < 5);
}

function Loss({ loss: { recovery, message, certainty } }: { loss: LossNotice }): JSX.Element {
  const isKnown = certainty === 'known';
  const cluster = recovery.replace(/-\d+(\.\d+)?$/, ''); // Remora names each recovery after its cluster
  return (
    <p class="warning loss">
      {isKnown ? <b>{message}</b> : message}{' '}
      <a href={recoveryLink(recovery)}>{isKnown ? 'Review the loss' : 'See the record'}</a>{' '}
      <ActionButton kind="acknowledge" cluster={cluster} subject={recovery}>
        Acknowledge
      </ActionButton>
    </p>
  );
}

function Details({ answer }: { answer: Answer }): JSX.Element {
  const { affected, since, activity, actions = [], cluster = '', recovery, more = 0 } = answer;
  const isElsewhere = (link: string): boolean => location.pathname !== link;
  const open = cluster && isElsewhere(clusterLink(cluster));
  const isFine = toneOf(answer) === 'ok' && !activity && actions.length === 0;
  const known = isFine || activity || actions.length > 0 || recovery || open || more > 0;
  return (
    <Facts
      of={[
        [
          'Affected',
          (affected || isTime(since)) && (
            <>
              {capital((affected || 'Clients').replace(/\.$/, ''))}
              {isTime(since) && (
                <>
                  , since <Since at={since} />
                </>
              )}
              .
            </>
          ),
        ],
        ['Cause', answer.cause && prose(answer.cause)],
        [
          'Who acts',
          known && (
            <>
              {isFine && <span>Nobody has to act.</span>}
              {activity && (
                <span class="act">
                  {!activity.startsWith('Remora ') && 'Remora: '}
                  {prose(activity)}{' '}
                </span>
              )}
              <Steps actions={actions} cluster={cluster} />
              <div class="do">
                {recovery && isElsewhere(recoveryLink(recovery)) && (
                  <a href={recoveryLink(recovery)}>Follow the recovery</a>
                )}
                {open && (
                  <a href={clusterLink(cluster)}>
                    Open <Name>{cluster}</Name>
                  </a>
                )}
                {more > 0 && (
                  <a href="/ui/?state=problem">
                    {more} more {more === 1 ? 'cluster' : 'clusters'}
                  </a>
                )}
              </div>
            </>
          ),
        ],
      ]}
    />
  );
}

function Lost({
  error,
  last,
  nodes,
}: {
  error: ApiError;
  last: LastAnswer | undefined;
  nodes: NodeStatus[];
}): JSX.Element {
  return (
    <Facts
      of={[
        ['Cause', <>{prose(error.message)} This page tries again by itself.</>],
        ['Last answer', last ? <Since at={last.arrived} /> : 'None since this page was opened.'],
        ['Data below', !!last?.dataAt && <>From {time(onServer(last.dataAt))}&nbsp;UTC.</>],
        [
          'Who acts',
          <>
            <span class="act">You: check your network, open another node, or run this command on a node.</span>
            <div class="do">
              <Command>remora status</Command>
              {nodes.map(({ name, api }) => (
                <a
                  key={name}
                  href={`${location.protocol}//${api}${location.pathname}${location.search}`}
                  target="_self">
                  Open <Name>{name}</Name>
                </a>
              ))}
            </div>
          </>,
        ],
      ]}
    />
  );
}

export const Connection = ({ live }: { live: Live<unknown> }): JSX.Element => (
  <span class="live">
    {live.lost ? <Status tone="unknown">Not live</Status> : live.isCurrent ? 'Live' : 'Connecting…'}
  </span>
);
