// A failover or switchover: live while it runs, and the permanent record after it.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ApiError, get, isTransient, urlOf } from './api';
import { capital, exact, minute, sentence } from './format';
import { useCluster, useFleet } from './live';
import { useLoad } from './load';
import { Page } from './page';
import { clusterLink } from './router';
import { RescuedFiles } from './rescued';
import { Timeline } from './timeline';
import type { ClusterStatus as Cluster, HookResult as Hook, RecoveryRecord as Recovery } from './types';
import { duration, seconds } from './format';
import { Command, Facts, Missing, Name, Section, Status, type Tone, prose } from './ui';

export const kindOf = (recovery: Recovery): string =>
  ({ failover: 'Failover', switchover: 'Switchover', outage: 'Outage', suppressed: 'Suppressed failover' })[
    recovery.intent.kind
  ] ?? recovery.intent.kind;

export function outcomeOf({ intent, outcome }: Recovery): [Tone, string] {
  if (intent.kind === 'outage') return ['bad', 'No failover'];
  if (intent.kind === 'suppressed') return ['paused', 'Not started'];
  if (outcome === 'no commit yet') return ['bad', 'No commit yet'];
  if (outcome === 'succeeded') return ['ok', 'Succeeded'];
  if (outcome === 'in progress') return ['warn', 'In progress'];
  return ['bad', capital(outcome)];
}

/** How long writes were impossible: "0.9 s", "at most 1.2 s". */
export function stopped({ writes, intent }: Recovery): string {
  if (!writes) return intent.is_unconfirmed ? 'not known' : '';
  return writes.text;
}

/** "nothing", "3 transactions", or "–" if it never ran. */
export const lostWords = ({ loss }: Recovery): string => (loss ? loss.summary || '–' : 'not known yet');

/** Without a leader, a node still answers with its own copy of the history. */
async function readRecord(id: string, signal: AbortSignal): Promise<Recovery> {
  try {
    return await get('/v1/recoveries/{id}', { path: { id }, signal });
  } catch (error) {
    if (!isTransient(error)) throw error;
    const record = (await get('/v1/recoveries', { signal })).find(({ intent }) => intent.id === id);
    if (!record) throw error;
    return record;
  }
}

export function RecoveryPage({ id }: { id: string }): JSX.Element {
  const [name, setName] = useState(''); // only the record knows the cluster
  const live = useCluster(name);
  const cluster = live.data;
  const hasCluster = !!name && !(live.isCurrent && !cluster); // it may have been removed
  const fleet = useFleet(!hasCluster);
  const open = cluster?.recovery?.intent.id === id ? cluster.recovery : undefined;
  const last = cluster?.last?.intent.id === id ? cluster.last : undefined;
  // The record is read again when the recovery or its hooks end, or when more losses are known.
  const record = useLoad((signal) => readRecord(id, signal), [id, !!open, JSON.stringify(last)], { every: 5000 });
  useEffect(() => setName(record.data?.intent.cluster ?? ''), [record.data?.intent.cluster]);
  const isUnknown = record.error instanceof ApiError && record.error.status === 404;
  const recovery = open ? { ...open, loss: { summary: 'not known yet' } } : record.data;
  return (
    <Page
      nav="/ui/history"
      live={hasCluster ? live : fleet}
      path={
        <>
          <a href="/ui/">Clusters</a> /{' '}
          {name && (
            <>
              <a href={clusterLink(name)}>
                <Name>{name}</Name>
              </a>{' '}
              /{' '}
            </>
          )}
          <b>
            {recovery ? (
              <>
                {kindOf(recovery)}, {minute(recovery.intent.at)}&nbsp;UTC
              </>
            ) : (
              <Name>{id}</Name>
            )}
          </b>
        </>
      }>
      {recovery ? (
        <Record recovery={recovery} cluster={cluster} running={!!open} />
      ) : (
        <Section id="record" title="Recovery">
          {isUnknown ? (
            <p>
              The history has no recovery <Name>{id}</Name>. <a href="/ui/history">Show all recoveries</a>
            </p>
          ) : (
            <Missing from={record} what={`Recovery ${id}`} />
          )}
        </Section>
      )}
    </Page>
  );
}

function headline(recovery: Recovery): string {
  const { intent, outcome } = recovery;
  const time = stopped(recovery);
  if (outcome === 'in progress')
    return `${intent.kind === 'switchover' ? 'Switching' : 'Failing'} over to ${intent.to}`;
  if (intent.kind === 'suppressed') return 'No failover, because the cluster was paused';
  if (intent.kind === 'outage') return `Writes stopped${time && ` for ${time}`}, without a failover.`;
  if (outcome === 'aborted') return intent.epoch ? 'The result is unknown' : 'Stopped before it changed anything';
  const writes = time ? `Writes stopped for ${time}.` : `${kindOf(recovery)} ${outcome}.`;
  return `${writes} Lost: ${lostWords(recovery)}.`;
}

function Record({
  recovery,
  cluster,
  running,
}: {
  recovery: Recovery;
  cluster: Cluster | undefined;
  running: boolean;
}): JSX.Element {
  const { intent, writes, loss, error, acknowledged } = recovery;
  const [tone, outcome] = outcomeOf(recovery);
  const to = recovery.to || intent.to;
  const last = cluster?.last?.intent.id === intent.id;
  return (
    <>
      <section class="record" aria-labelledby="h-record">
        <h2 id="h-record">{headline(recovery)}</h2>
        <Facts
          of={[
            [
              'Result',
              <>
                <Status tone={tone}>{outcome}.</Status>{' '}
                {outcome === 'Succeeded' && (
                  <>
                    <Name>{to}</Name> became the primary.
                  </>
                )}
              </>,
            ],
            [
              'Writes',
              writes && (
                <>
                  Stopped from {exact(writes.from)} to {exact(writes.to)}&nbsp;UTC.
                </>
              ),
            ],
            ['Cause', intent.by ? sentence(intent.reason) : prose(intent.reason)],
            [
              'Lost',
              loss?.summary !== '' && (
                <>
                  {loss?.has_loss ? <b>{prose(lostWords(recovery))}</b> : prose(lostWords(recovery))}
                  {loss?.details?.map((text) => (
                    <p key={text}>{prose(text)}</p>
                  ))}
                  {!!loss?.details?.length && (
                    <RescuedFiles
                      cluster={intent.cluster}
                      server={intent.from}
                      since={intent.at}
                      version={loss.details.join()}
                    />
                  )}
                </>
              ),
            ],
            [
              ['outage', 'suppressed'].includes(intent.kind) ? 'Reason' : 'Error',
              error && (intent.kind === 'suppressed' ? sentence(error) : prose(error)),
            ],
            ['Asked by', intent.by && <Name>{intent.by}</Name>],
            [
              'Next failover',
              last &&
                cluster.failover_blockers?.some(({ rule }) => rule === 'anti_flap') &&
                prose(cluster.failover_blockers.find(({ rule }) => rule === 'anti_flap')!.message),
            ],
            [
              'Seen by',
              acknowledged && (
                <>
                  <Name>{acknowledged.by}</Name>
                  {acknowledged.comment && (
                    <>
                      : <Name>{acknowledged.comment}</Name>
                    </>
                  )}
                </>
              ),
            ],
          ]}
        />
      </section>
      <Timeline
        recovery={recovery}
        next={running ? (cluster?.plan ?? []) : []}
        doing={running ? cluster?.activity : undefined}
      />
      <div class="two">
        <Evidence recovery={recovery} />
        <Hooks hooks={recovery.hooks ?? []} />
      </div>
    </>
  );
}

const Evidence = ({ recovery }: { recovery: Recovery }): JSX.Element => (
  <Section
    id="evidence"
    title="Evidence"
    head={recovery.intent.code && <span class="code">{recovery.intent.code}</span>}>
    {recovery.intent.evidence?.length ? (
      <ul class="plain-list">
        {recovery.intent.evidence.map((text) => (
          <li key={text}>{prose(text)}</li>
        ))}
      </ul>
    ) : (
      <p class="muted">{recovery.intent.by ? 'None: an operator asked for it.' : 'None was recorded.'}</p>
    )}
    <h3 class="report">Report for the incident review</h3>
    <Command>{`remora recovery show ${recovery.intent.id} --report`}</Command>
    <p>
      <a
        href={urlOf('/v1/recoveries/{id}/report', { path: { id: recovery.intent.id }, query: { format: 'html' } })}
        target="_blank"
        rel="noreferrer">
        Open the report
      </a>
    </p>
  </Section>
);

const Hooks = ({ hooks }: { hooks: Hook[] }): JSX.Element => (
  <Section id="hooks" title="Hooks">
    {hooks.length === 0 && <p class="muted">None has run.</p>}
    {hooks.map((hook) => (
      <details key={hook.hook + hook.number} open={!!hook.error}>
        <summary>
          <Status tone={hook.error ? 'bad' : 'ok'}>{hook.error ? 'Failed' : 'Done'}</Status>{' '}
          <b>
            {hook.hook.replaceAll('_', ' ')} {hook.number}
          </b>
          , {duration(seconds(hook.took) ?? 0)}, exit code {hook.exit}, on <Name>{hook.node}</Name>
        </summary>
        <p>
          <code>{hook.command}</code>
        </p>
        {hook.error && <p>{prose(hook.error)}</p>}
        <pre tabIndex={0}>
          {hook.output || (hook.command ? 'No output' : 'The output is shown to the role operate.')}
        </pre>
      </details>
    ))}
  </Section>
);
