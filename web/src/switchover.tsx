// The dialog that changes the primary: a switchover, or a failover that can lose transactions.
import type { JSX } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import { by, get, newID, post, preview } from './api';
import { Candidates } from './candidates';
import { type ActionProps, Dialog, Field, Refusals, type Run } from './dialog';
import { command, duration, flag, plural } from './format';
import { sleep, useLoad } from './load';
import { proxyState } from './map';
import { Situation, Verdict, replyOf, useDryRun } from './preview';
import { navigate, recoveryLink } from './router';
import { stepName } from './timeline';
import type { ClusterStatus as Cluster, Preparation, RecoveryReply, Refusal } from './types';
import { Facts, Name, Status, prose } from './ui';

export function ChangePrimaryDialog({ cluster, kind, subject: wish, option, close }: ActionProps): JSX.Element {
  const [to, setTo] = useState(wish);
  const [reason, setReason] = useState('');
  const failover = kind === 'failover';
  const route = `/v1/clusters/{cluster}/${failover ? 'failover' : 'switchover'}` as const;
  const path = { cluster: cluster.name };
  const [force, setForce] = useState(failover || option === 'force');
  const [overridable, setOverridable] = useState<Refusal[]>([]); // what force overrides
  const [throttle, setThrottle] = useState(false);
  const choice = { kind, to: to || undefined, force, may_catch_up: !force, by };
  const dry = useDryRun(
    (signal) => preview('post', route, { path, body: { ...choice, id: '', dry_run: true }, signal }),
    [to, force],
  );
  const reply = replyOf(dry);
  const decision = reply?.decision;
  useEffect(() => {
    if (!decision) return;
    // The request names the server. So the plan on display must be that for a named server too.
    if (!to && decision.intent) setTo(decision.intent.to);
    const refusals = decision.refusals ?? [];
    if (!force) setOverridable(refusals.every((refusal) => refusal.overridable) ? refusals : []);
    else if (!failover && decision.intent && !decision.overridden?.length) setForce(false); // the refusal has gone
  }, [decision]);
  const choose = (server: string): void => {
    setTo(server);
    setThrottle(false);
    setForce(failover); // the refusals of another server can be different
  };
  const forced = failover ? !!decision?.intent?.waived?.length : force;
  const preparation = force ? undefined : decision?.preparation;
  const isThrottled = throttle && !!preparation;
  const words = [
    ...flag('--to', to),
    ...(force && !failover ? ['--force'] : []),
    ...(isThrottled ? ['--throttle'] : []),
    ...flag('--reason', reason),
  ];
  const run = async ({ plan, signal, report }: Run): Promise<string> => {
    const confirmed = decision?.overridden?.map((refusal) => refusal.rule) ?? [];
    const body = { ...choice, id: newID(), throttle: isThrottled, confirmed, reason };
    // The catch-up ends when the requests end. A request that was sent may start the switchover.
    while (!signal.aborted) {
      const {
        recovery,
        decision: { preparation: waiting, message },
      } = await post(route, { path, body, plan });
      if (recovery) {
        navigate(recoveryLink(recovery));
        return `Started ${recovery}.`;
      }
      if (!waiting) throw new Error(message);
      report(
        <>
          Writes {waiting.is_throttled ? 'are slowed down' : 'continue'} while {prose(waiting.message)}
        </>,
        'stop',
      );
      await sleep(250);
    }
    return `No switchover has started. ${cluster.primary} is still the primary. A slowdown of writes ends within 5 s.`;
  };
  return (
    <Dialog
      title={`${failover ? 'Fail over' : 'Switch over'} ${cluster.name}`}
      label={`${force && !failover ? 'Force: promote' : 'Promote'} ${to || 'a replica'} in ${cluster.name}`}
      command={command('remora', kind, cluster.name, ...words)}
      isTall
      caution={
        failover &&
        forced && (
          <p class="st warn">A forced failover can lose transactions. If the primary is healthy, use a switchover.</p>
        )
      }
      preview={dry}
      run={to && decision?.intent ? run : undefined}
      close={close}>
      <Candidates
        cluster={cluster}
        situation={useContext(Situation)}
        candidates={dry.data?.reply.decision.candidates}
        chosen={to}
        choose={choose}
      />
      {to && reply?.decision.intent && (
        <div aria-live="polite">
          <Plan reply={reply} cluster={cluster} kind={kind} chosen={to} forced={forced} />
        </div>
      )}
      {decision && !decision.intent && (
        <div aria-live="polite">
          <Verdict tone="bad">this {kind} is not possible</Verdict>
          {decision.refusals?.length ? <Refusals list={decision.refusals} /> : <p>{prose(decision.message)}</p>}
        </div>
      )}
      {preparation && <CatchUp planned={preparation} throttle={throttle} setThrottle={setThrottle} />}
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
  throttle: boolean;
  setThrottle(throttle: boolean): void;
}

/** A target that lags, and the choice to slow down writes. */
function CatchUp({ planned, throttle, setThrottle }: CatchUpProps): JSX.Element {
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
  const id = cluster.last?.intent.kind === kind ? cluster.last.intent.id : '';
  const record = useLoad(
    async (signal) => (id ? get('/v1/recoveries/{id}', { path: { id }, signal }) : undefined),
    [id],
  );
  const last = record.data?.writes?.text;
  const ended = disconnects.reduce((sum, session) => sum + session.count, 0);
  return (
    <>
      <Verdict tone={forced ? 'warn' : 'ok'}>
        this {kind} is possible{forced && ', but only by force'}
      </Verdict>
      <Facts
        of={[
          [
            'Clients',
            <>
              {kind === 'switchover'
                ? `Writes wait in the proxies${limit > 0 ? `, for ${duration(limit)} at most` : ''}.`
                : 'Writes fail until the new primary is writable.'}
              {last && ` The last ${kind} stopped writes for ${last}.`}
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
          ['Stateless users', reply.stateless?.map((text) => <p key={text}>{prose(text)}</p>)],
          ['Warnings', reply.warnings?.map((text) => <p key={text}>{prose(text)}</p>)],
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
                Before the promotion of <Name>{chosen}</Name>, writes continue on <Name>{decision.intent?.from}</Name>.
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
