// The dialog that changes the primary: a switchover, or a failover that can lose transactions.
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { clusterPath, newID, post } from './api';
import { Candidates } from './candidates';
import { Dialog, Failure, Field, Refusals } from './dialog';
import { command, duration, plural } from './format';
import { proxyState } from './map';
import { navigate, recoveryLink } from './router';
import { stepName } from './timeline';
import type { ClusterStatus as Cluster, Preparation, RecoveryReply, Refusal } from './types';
import { Facts, Name, Status, prose, useLoad } from './ui';

interface Props {
  cluster: Cluster;
  kind: 'switchover' | 'failover';
  to?: string; // the chosen server
  close(): void;
}

export function ChangePrimaryDialog({ cluster, kind, to: wish = '', close }: Props): JSX.Element {
  const [to, setTo] = useState(wish);
  const [reason, setReason] = useState('');
  const [id] = useState(newID); // a repeated request starts nothing new
  const path = clusterPath(cluster.name, kind);
  const failover = kind === 'failover';
  const [force, setForce] = useState(failover);
  const [overridable, setOverridable] = useState<Refusal[]>([]); // what force overrides
  const [throttle, setThrottle] = useState(false);
  const [progress, setProgress] = useState<Preparation>();
  const options = { force, may_catch_up: !force, throttle: throttle && !force, by: 'web UI' };
  const dry = useLoad(
    (signal) => post<RecoveryReply>(path, { ...options, to: to || undefined, dry_run: true }, signal),
    [to, force],
  );
  const isOpen = useRef(true); // the catch-up ends when the requests end
  useEffect(() => () => void (isOpen.current = false), []);
  useEffect(() => {
    if (force || !dry.data) return;
    const refusals = dry.data.decision.refusals ?? [];
    setOverridable(refusals.every((refusal) => refusal.overridable) ? refusals : []);
  }, [dry.data]);
  const choose = (server: string): void => {
    setTo(server);
    setForce(failover); // the refusals of another server can be different
  };
  const decision = dry.data?.decision;
  const chosen = to || decision?.intent?.to || '';
  const possible = !dry.loading && !dry.error && !!decision?.intent;
  const overridden = decision?.overridden ?? [];
  const forced = failover ? !!decision?.intent?.waived?.length : force;
  const words = [
    'remora',
    kind,
    cluster.name,
    ...(chosen ? ['--to', chosen] : []),
    ...(force && !failover ? ['--force'] : []),
    ...(options.throttle ? ['--throttle'] : []),
    ...(reason ? ['--reason', reason] : []),
  ];
  const run = async (): Promise<void> => {
    const confirmed = overridden.map((refusal) => refusal.rule);
    const request = (): Promise<RecoveryReply> =>
      post<RecoveryReply>(path, { ...options, id, to: chosen, confirmed, reason });
    let reply;
    try {
      for (reply = await request(); reply.decision.preparation; reply = await request()) {
        setProgress(reply.decision.preparation);
        await new Promise((resolve) => setTimeout(resolve, 250));
        if (!isOpen.current) return;
      }
    } finally {
      setProgress(undefined);
    }
    if (!reply.recovery) throw new Error(decision?.message ?? 'Nothing was started');
    navigate(recoveryLink(reply.recovery));
  };
  return (
    <Dialog
      title={
        <>
          {failover ? 'Fail over' : 'Switch over'} <Name>{cluster.name}</Name>
        </>
      }
      close={close}
      ready={possible}
      run={run}
      command={command(...words)}
      label={
        <>
          {force && !failover ? 'Force: promote' : 'Promote'} <Name>{chosen || 'a replica'}</Name> in{' '}
          <Name>{cluster.name}</Name>
        </>
      }>
      {failover && forced && (
        <div>
          <p class="st warn">A forced failover can lose transactions. If the primary is healthy, use a switchover.</p>
        </div>
      )}
      <Candidates cluster={cluster} candidates={decision?.candidates ?? []} chosen={chosen} choose={choose} />
      <div aria-live="polite">
        {dry.error ? (
          <Failure error={dry.error} />
        ) : !decision ? (
          <p class="muted">Checking…</p>
        ) : decision.intent ? (
          <Plan reply={dry.data!} cluster={cluster} kind={kind} chosen={chosen} forced={forced} />
        ) : (
          <>
            <h3 class="st bad">Dry run: this {kind} is not possible</h3>
            {decision.refusals?.length ? <Refusals list={decision.refusals} /> : <p>{prose(decision.message)}</p>}
          </>
        )}
      </div>
      {decision?.preparation && !force && (
        <CatchUp planned={decision.preparation} progress={progress} throttle={throttle} setThrottle={setThrottle} />
      )}
      {overridable.length > 0 && (
        <div class="choices">
          <label>
            <input type="checkbox" checked={force} onChange={(event) => setForce(event.currentTarget.checked)} />
            <span>Force: switch over despite {overridable.length > 1 ? 'these refusals' : 'this refusal'}</span>
          </label>
        </div>
      )}
      <BadProxies cluster={cluster} kind={kind} />
      <div>
        <Field label="Reason" hint="for the history" value={reason} set={setReason} />
      </div>
    </Dialog>
  );
}

interface CatchUpProps {
  planned: Preparation;
  progress: Preparation | undefined;
  throttle: boolean;
  setThrottle(throttle: boolean): void;
}

/** A target that lags: the choice to slow down writes, and then its progress. */
function CatchUp({ planned, progress, throttle, setThrottle }: CatchUpProps): JSX.Element {
  if (progress) {
    return (
      <p role="status">
        Writes {progress.is_throttled ? 'are slowed down' : 'continue'} while {prose(progress.message)} Cancel ends the
        wait.
      </p>
    );
  }
  return (
    <div class="choices">
      <p>{prose(planned.message)} It must catch up first.</p>
      {planned.throttle_cost && (
        <label>
          <input
            type="checkbox"
            checked={throttle || planned.is_throttled}
            disabled={planned.is_throttled}
            onChange={(event) => setThrottle(event.currentTarget.checked)}
          />
          <span>Slow down the writes until then: {planned.throttle_cost}</span>
        </label>
      )}
    </div>
  );
}

/** The proxies that cannot follow a change of the primary at once. */
function BadProxies({ cluster, kind }: { cluster: Cluster; kind: string }): JSX.Element | null {
  const bad = (cluster.proxies ?? []).flatMap((proxy) => {
    const [tone, word, text] = proxyState(proxy, cluster);
    return tone === 'bad' && !proxy.process_ended && !proxy.cutoff_method ? [{ node: proxy.node, word, text }] : [];
  });
  if (bad.length === 0) return null;
  return (
    <div>
      <h3 class="st warn">
        {bad.length > 1 ? 'These proxies' : 'This proxy'} can delay or prevent the {kind}
      </h3>
      <ul class="refusals">
        {bad.map(({ node, word, text }) => (
          <li key={node}>
            <Name>{node}</Name>: <Status tone="bad">{word}</Status>, {text}
          </li>
        ))}
      </ul>
    </div>
  );
}

function Plan({
  reply,
  cluster,
  kind,
  chosen,
  forced,
}: {
  reply: RecoveryReply;
  cluster: Cluster;
  kind: string;
  chosen: string;
  forced: boolean;
}): JSX.Element {
  const { decision, plan = [], disconnects = [], transactions = [], direct_users: direct = [] } = reply;
  const limit = (Date.parse(decision.intent?.deadline ?? '') - Date.parse(decision.intent?.at ?? '')) / 1000;
  const checks = decision.checks ?? [];
  const passed = checks.filter((check) => check.ok).length;
  const last =
    cluster.last?.intent.kind === kind && cluster.last.writes_held_at && cluster.last.writes_opened_at
      ? (Date.parse(cluster.last.writes_opened_at) - Date.parse(cluster.last.writes_held_at)) / 1000
      : 0;
  const ended = disconnects.reduce((sum, session) => sum + session.count, 0);
  return (
    <>
      <h3 class={`st ${forced ? 'warn' : 'ok'}`}>
        Dry run: this {kind} is possible{forced && ', but only by force'}
      </h3>
      <Facts
        of={[
          [
            'Clients',
            <>
              {kind === 'switchover'
                ? `Writes wait in the proxies${limit > 0 ? `, for ${duration(limit)} at most` : ''}.`
                : 'Writes fail until the new primary is writable.'}
              {last > 0 && (
                <>
                  {' '}
                  The last {kind} took {duration(last)}.
                </>
              )}
              {ended > 0 && <> Remora ends {plural(ended, 'idle session')}.</>}
              {direct.length > 0 && <> Remora disconnects users that bypass ProxySQL: {direct.join(', ')}.</>}
              {transactions.length > 0 && <> Open transactions: {transactions.join('; ')}.</>}
            </>,
          ],
          [
            'Overridden',
            decision.overridden?.map(({ message, effect }) => (
              <p key={message}>{prose(`${message}. Effect: ${effect}`)}</p>
            )),
          ],
          ['Expected loss', decision.loss?.map((text) => <p key={text}>{prose(text)}</p>)],
          [
            'Steps',
            <ol class="plan">
              {plan.flat().map((step, i) => (
                <li key={i}>{stepName(step)}</li>
              ))}
            </ol>,
          ],
          [
            'If a step fails',
            kind === 'switchover' && (
              <>
                Before the promotion of <Name>{chosen}</Name>, writes continue on <Name>{cluster.primary}</Name>.
              </>
            ),
          ],
        ]}
      />
      {checks.length > 0 && (
        <details class="checks">
          <summary>
            {passed} of {checks.length} checks passed
          </summary>
          <ul>
            {checks.map((check) => (
              <li key={check.name}>
                {check.ok ? '' : 'Failed: '}
                {prose(check.message)}
              </li>
            ))}
          </ul>
        </details>
      )}
    </>
  );
}
