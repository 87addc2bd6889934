// The first line of every page: can clients write?
import type { ComponentChildren, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { capital, duration, isTime, time } from './format';
import { Steps, forOperator } from './steps';
import { now } from './api';
import type { Live } from './live';
import { clusterLink, recoveryLink } from './router';
import type { Availability as Answer, ClusterStatus as Cluster } from './types';
import { Command, Facts, Name, Since, Status, type Tone, marked, prose } from './ui';

const tones: Record<string, Tone> = { yes: 'ok', standby: 'ok', partly: 'bad', no: 'bad', unknown: 'unknown' };

export const toneOf = (answer: Pick<Answer, 'possible'>): Tone => tones[answer.possible] ?? 'unknown';

/** What to say below the headline while the clients of a cluster can write. */
export function adviceFor({ paused, observed, readiness }: Cluster): string {
  if (observed) return 'This cluster is in observe mode.';
  if (paused) return 'Automatic failover is paused.';
  return readiness?.level === 'off' ? 'If the primary fails now, Remora will not fail over.' : 'Nothing to do now.';
}

interface Props {
  answer: Answer | undefined;
  live: Live<unknown>;
  path?: ComponentChildren; // where this page is
  advice?: ComponentChildren; // stands below the headline when all is well
  button?: ComponentChildren; // starts the advised action
  cluster?: string; // the cluster of this page
  nodes?: { name: string; api: string }[];
  brief?: boolean; // the page is about something else: only say who has to act
}

export function AnswerBand({ answer, live, path, advice, button, cluster, nodes, brief = false }: Props): JSX.Element {
  const headline = live.lost ? 'It is unknown whether clients can write' : answer?.headline;
  useEffect(() => {
    document.title = `${headline ?? 'Loading'} – Remora`;
  }, [headline]);
  const where = path && <p class="path">{path}</p>;
  if (live.lost) return <Lost where={where} live={live} nodes={nodes} />;
  if (!answer) {
    return (
      <div class="answer">
        <div class="page">
          {where}
          <h1 class="muted" role="status">
            Loading…
          </h1>
        </div>
      </div>
    );
  }
  const hasLost = answer.losses?.some(({ certainty }) => certainty === 'known');
  const tone = answer.has_no_leader || answer.has_no_reader || hasLost ? 'bad' : toneOf(answer);
  const waits = answer.possible === 'no' && !!forOperator(answer.actions); // nobody can write until a person acts
  const losses = answer.losses ?? [];
  const look =
    { ok: answer.work ? 'is-planned' : 'is-ok', bad: waits ? 'is-bad is-all' : 'is-bad' }[tone as string] ??
    'is-unknown';
  return (
    <div class={`answer ${look} ${brief ? 'is-brief' : ''}`}>
      <div class="page">
        {where}
        <div role="status">
          <h1 class={`st ${tone}`}>
            {answer.headline}
            {answer.has_no_reader && ', and no server gets reads'}
            {hasLost && answer.possible === 'yes' && ', but transactions were lost'}
          </h1>
        </div>
        {answer.reservation && <p class="muted">Not certain: {answer.reservation}.</p>}
        {answer.news && <p class="warning">{marked(answer.news)}</p>}
        {answer.reverted && <p class="warning">Reverted {marked(answer.reverted)}</p>}
        {answer.work && <p>Planned work: {answer.work}.</p>}
        {losses.map(({ recovery, message, certainty }) => (
          <p key={recovery} class={certainty === 'known' ? 'loss' : 'warning'}>
            {certainty === 'known' ? <b>{message}</b> : message}{' '}
            <a href={recoveryLink(recovery)}>{certainty === 'known' ? 'Review the loss' : 'See the record'}</a>
          </p>
        ))}
        {answer.possible === 'yes' && !answer.cause ? (
          !answer.warnings?.length && losses.length === 0 && <p class="muted">{advice ?? 'Nothing to do.'}</p>
        ) : (
          <Details answer={answer} button={button} cluster={cluster} brief={brief} />
        )}
        {!brief &&
          answer.warnings?.map((warning) => (
            <p key={warning} class="warning">
              <span class="chip tone-warn">Warning</span> {marked(warning)}
            </p>
          ))}
      </div>
    </div>
  );
}

/** Who has to act. */
function WhoActs({ answer, brief }: { answer: Answer; brief: boolean }): JSX.Element | null {
  const { activity: doing, actions, possible } = answer;
  if (!doing && !actions?.length) return tones[possible] === 'ok' ? <span>Nobody has to act.</span> : null;
  return (
    <>
      {doing && <span class="act">Remora: {prose(doing)} </span>}
      {!brief && <Steps actions={actions} />}
      {brief && actions?.[0] && <span class="act">You: {marked(actions[0].text)}</span>}
    </>
  );
}

interface DetailsProps {
  answer: Answer;
  button: ComponentChildren;
  cluster: string | undefined;
  brief: boolean;
}

function Details({ answer, button, cluster, brief }: DetailsProps): JSX.Element {
  const { affected, since, more = 0 } = answer;
  const other = answer.cluster && (brief || answer.cluster !== cluster);
  const open = other && (
    <a href={clusterLink(answer.cluster!)}>
      Open <Name>{answer.cluster}</Name>
    </a>
  );
  if (brief) {
    return (
      <p>
        <WhoActs answer={answer} brief={brief} /> {open}
      </p>
    );
  }
  const known =
    answer.possible === 'yes' || answer.activity || answer.actions?.length || answer.recovery || open || more > 0;
  const here = answer.recovery && location.pathname === recoveryLink(answer.recovery);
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
              <WhoActs answer={answer} brief={brief} />
              <div class="do">
                {button}
                {answer.recovery && !here && <a href={recoveryLink(answer.recovery)}>Follow the recovery</a>}
                {open}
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
  where,
  live,
  nodes = [],
}: {
  where: ComponentChildren;
  live: Live<unknown>;
  nodes: Props['nodes'];
}): JSX.Element {
  const { since, error } = live.lost!;
  const others = nodes.filter((node) => node.api && node.api !== location.host);
  return (
    <div class="answer is-unknown">
      <div class="page">
        {where}
        <div role="status">
          <h1 class="st unknown">It is unknown whether clients can write</h1>
        </div>
        <Facts
          of={[
            [
              'Cause',
              <>
                {prose(error.message)} Last answer: <Since at={since} />. This page tries again every second.
              </>,
            ],
            ['Data below', live.at !== undefined && <>From {time(since)}&nbsp;UTC.</>],
            [
              'Who acts',
              <>
                <span class="act">You: check your network, open another node, or run this command on a node.</span>
                <div class="do">
                  <Command>remora status</Command>
                  {others.slice(0, 4).map((node) => (
                    <a key={node.name} href={`${location.protocol}//${node.api}/ui/`} target="_self">
                      <Name>{node.name}</Name>
                    </a>
                  ))}
                </div>
              </>,
            ],
          ]}
        />
      </div>
    </div>
  );
}

export function Connection({ live }: { live: Live<unknown> }): JSX.Element {
  if (live.connected) return <span class="live">Live</span>;
  if (!live.lost) return <span class="live">Connecting…</span>;
  const age = duration(Math.max(0, (now() - live.lost.since) / 1000));
  return (
    <span class="live">
      <Status tone="unknown">Not live</Status>
      <span class="sr"> for {age}</span>
    </span>
  );
}
