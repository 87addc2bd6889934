// What is wrong with a cluster, and what prevents the next automatic failover.
import type { JSX } from 'preact';
import { time } from './format';
import type { Act } from './server';
import type { Cluster, Finding } from './types';
import { Name, Section, Title, type Tone, prose } from './ui';

const toneOf = (finding: Finding): Tone => (finding.priority <= 2 ? 'bad' : finding.priority <= 4 ? 'warn' : 'paused');

export function Findings({ cluster, act }: { cluster: Cluster; act: Act }): JSX.Element {
  const findings = cluster.findings ?? [];
  // What prevents a recovery now, then what would prevent the next one.
  const held = [...(cluster.refusals ?? []), ...(cluster.held ?? [])].filter(
    (refusal, i, all) =>
      all.findIndex(({ rule, subject }) => rule === refusal.rule && subject === refusal.subject) === i,
  );
  const downtimes = cluster.downtimes ?? [];
  return (
    <Section id="findings" title="Findings">
      <ul class="findings">
        {findings.map((finding) => (
          <FindingItem key={finding.code + finding.instance} finding={finding} cluster={cluster} act={act} />
        ))}
        {held.length > 0 && (
          <li>
            <h3 class="st paused">No automatic failover</h3>
            {held.map((refusal, i) => (
              <p key={i}>
                <span class="code">{refusal.rule}</span>
                {prose(refusal.sentence)} <span class="act">You:</span> {prose(refusal.change)}
              </p>
            ))}
            {held.some((refusal) => refusal.rule === 'anti_flap') && (
              <p class="buttons">
                <button type="button" onClick={() => act('acknowledge')}>
                  Allow failover now…
                </button>
              </p>
            )}
          </li>
        )}
        {downtimes.map((downtime) => (
          <li key={downtime.instance}>
            <h3 class="st paused">
              <Name>{downtime.instance}</Name> is in downtime until {time(downtime.until)}&nbsp;UTC
            </h3>
            <p>
              {downtime.by && (
                <>
                  By <Name>{downtime.by}</Name>.{' '}
                </>
              )}
              {downtime.reason && <Name>{prose(downtime.reason)}</Name>}
            </p>
            <p class="buttons">
              <button type="button" onClick={() => act('downtime', downtime.instance)}>
                Change downtime…
              </button>
            </p>
          </li>
        ))}
        {findings.length + held.length + downtimes.length === 0 && (
          <li class="muted">
            {cluster.recovery ? 'No other problem is known.' : 'None.'}
            {!cluster.paused && !cluster.observed && !cluster.recovery && ' An automatic failover is possible.'}
          </li>
        )}
      </ul>
    </Section>
  );
}

function FindingItem({ finding, cluster, act }: { finding: Finding; cluster: Cluster; act: Act }): JSX.Element {
  const { code, instance, evidence = [] } = finding;
  const server = cluster.instances?.find(({ addr }) => addr === instance && addr !== cluster.primary);
  return (
    <li>
      <span class="code">Code {code}</span>
      <h3 class={`st ${toneOf(finding)}`}>
        <Title>{finding.sentence}</Title>
      </h3>
      {finding.recovery ? (
        <p class="act">
          {cluster.paused || cluster.observed
            ? `Remora starts no ${finding.recovery}, because the cluster is ${cluster.paused ? 'paused' : 'observed'}.`
            : cluster.refusals?.length && !cluster.recovery
              ? `Remora starts no ${finding.recovery} now. The reason is below.`
              : `Remora starts a ${finding.recovery}.`}
        </p>
      ) : (
        finding.action && (
          <p>
            <span class="act">You:</span> {prose(finding.action)}
          </p>
        )
      )}
      {evidence.length > 0 && (
        <details>
          <summary>Evidence</summary>
          <ul>
            {evidence.map((text) => (
              <li key={text}>{prose(text)}</li>
            ))}
          </ul>
        </details>
      )}
      {server && finding.priority < 5 && (
        <p class="buttons">
          {server.reach === 'up' && server.role !== 'replica' && (
            <button type="button" onClick={() => act('rejoin', server.addr)}>
              Rejoin <Name>{server.addr}</Name>…
            </button>
          )}
          <button type="button" onClick={() => act('downtime', server.addr)}>
            Start downtime…
          </button>
          {server.reach === 'down' && (
            <button type="button" onClick={() => act('forget', server.addr)}>
              Forget <Name>{server.addr}</Name>…
            </button>
          )}
        </p>
      )}
    </li>
  );
}
