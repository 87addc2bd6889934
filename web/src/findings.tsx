// What is wrong with a cluster, and what prevents the next automatic failover.
import type { JSX } from 'preact';
import { ActionButton } from './acting';
import { useSettledAdvice } from './advice';
import { time } from './format';
import { ResumeButtons } from './notices';
import { ServiceButtons, drainWord } from './server';
import type { ClusterStatus as Cluster, Finding } from './types';
import { Steps } from './steps';
import { Name, Reference, Section, type Tone, marked, prose } from './ui';

function toneOf({ priority, is_planned }: Finding): Tone {
  if (is_planned || priority > 4) return 'info';
  return priority <= 2 ? 'bad' : 'warn';
}

export function Findings({ cluster }: { cluster: Cluster }): JSX.Element {
  const findings = cluster.findings ?? [];
  // What prevents a recovery now, then what would prevent the next one.
  const held = [...(cluster.refusals ?? []), ...(cluster.failover_blockers ?? [])].filter(
    (refusal, i, all) =>
      !['paused', 'observed'].includes(refusal.rule) && // these are findings
      all.findIndex(({ rule, subject }) => rule === refusal.rule && subject === refusal.subject) === i,
  );
  const downtimes = cluster.downtimes ?? [];
  return (
    <Section id="findings" title="Findings">
      <ul class="findings">
        {groupsOf(findings).map((group) => (
          <FindingItem key={group.same[0]!.code} group={group} cluster={cluster} />
        ))}
        {held.length > 0 && (
          <li>
            <h3 class="st paused">No automatic failover</h3>
            {held.map((refusal, i) => (
              <p key={i}>
                <Reference prefix="refusal-" code={refusal.rule}>
                  {refusal.rule}
                </Reference>
                {prose(refusal.message)}
              </p>
            ))}
            {held.some((refusal) => refusal.rule === 'anti_flap') && (
              <p class="buttons">
                <ActionButton kind="acknowledge" cluster={cluster.name}>
                  Allow failover now
                </ActionButton>
              </p>
            )}
          </li>
        )}
        {downtimes.map((downtime) => (
          <li key={downtime.server}>
            <h3 class="st paused">
              <Name>{downtime.server}</Name>{' '}
              {downtime.until
                ? `is in downtime until ${time(downtime.until)}\u00a0UTC`
                : `is ${drainWord(cluster, downtime.server).toLowerCase()}`}
            </h3>
            <p>
              {downtime.by && (
                <>
                  By <Name>{downtime.by}</Name>.{' '}
                </>
              )}
              {downtime.reason && (
                <>
                  Reason: <Name>{downtime.reason}</Name>
                </>
              )}
            </p>
            <p class="buttons">
              <ServiceButtons cluster={cluster} server={downtime.server} />
            </p>
          </li>
        ))}
        {findings.length + held.length + downtimes.length === 0 && (
          <li class="muted">
            {cluster.availability.has_no_leader
              ? 'Only a leader examines the cluster.'
              : cluster.recovery
                ? 'No other problem is known.'
                : 'None.'}
          </li>
        )}
      </ul>
    </Section>
  );
}

interface Group {
  same: Finding[]; // with the same code
  effects: Finding[];
}

/** Equal findings form one group, with their consequences. The most urgent one comes first. */
function groupsOf(findings: Finding[]): Group[] {
  const groups = new Map<string, Group>();
  for (const finding of findings) {
    const isEffect = findings.some(({ code }) => code === finding.cause);
    const code = isEffect ? finding.cause! : finding.code;
    const group = groups.get(code) ?? { same: [], effects: [] };
    groups.set(code, group);
    (isEffect ? group.effects : group.same).push(finding);
  }
  return [...groups.values()];
}

const titleOf = (finding: Finding): string => finding.group_title || finding.title;
const unique = (list: (string | undefined)[]): string[] => [...new Set(list)].filter((text) => !!text) as string[];

/** The messages of findings. Those that differ only in their server or node appear once. */
function detailsOf(findings: Finding[]): string[] {
  const pattern = ({ message, server, node }: Finding): string => message.replaceAll(server ?? node ?? '', '');
  return findings.filter((x, i) => findings.findIndex((o) => pattern(o) === pattern(x)) === i).map((x) => x.message);
}

function FindingItem({ group, cluster }: { group: Group; cluster: Cluster }): JSX.Element {
  const { same, effects } = group;
  const finding = same[0]!;
  const evidence = unique([...effects.map((x) => x.message), ...same.flatMap((x) => x.evidence ?? [])]);
  const servers = (cluster.servers ?? []).filter(
    ({ addr }) => addr !== cluster.primary && same.some(({ server }) => server === addr),
  );
  const server = servers.length === 1 ? servers[0] : undefined;
  const actions = useSettledAdvice(
    same.flatMap((x) => x.actions ?? []),
    cluster.availability.since,
  );
  const worst = [...same, ...effects].reduce((a, b) => (b.priority < a.priority ? b : a));
  return (
    <li>
      <Reference prefix="" code={finding.code}>
        Code {finding.code}
      </Reference>
      <h3 class={`st ${toneOf(worst)}`}>
        {finding.is_planned && 'Planned: '}
        {marked(titleOf(finding))}
      </h3>
      {detailsOf(same).map((text) => (
        <p key={text} class="muted">
          {prose(text)}
        </p>
      ))}
      {unique(effects.map(titleOf)).map((title) => (
        <p key={title}>As a result: {marked(title)}.</p>
      ))}
      {finding.recovery ? (
        <p class="act">
          {cluster.paused || cluster.observed
            ? `Remora will not start a ${finding.recovery}, because the cluster is ${cluster.paused ? 'paused' : 'observed'}.`
            : cluster.refusals?.length && !cluster.recovery
              ? `Remora will not start a ${finding.recovery} now. The reason is below.`
              : prose(cluster.activity || cluster.message)}
        </p>
      ) : (
        <Steps actions={actions} cluster={cluster.name} />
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
      {finding.code === 'Paused' && (
        <p class="buttons">
          <ResumeButtons cluster={cluster} />
        </p>
      )}
      {server?.reach === 'down' && !finding.is_planned && (
        <p class="buttons">
          <ActionButton kind="downtime" cluster={cluster.name} subject={server.addr}>
            Start downtime
          </ActionButton>
          <ActionButton kind="forget" cluster={cluster.name} subject={server.addr}>
            Forget <Name>{server.addr}</Name>
          </ActionButton>
        </p>
      )}
    </li>
  );
}
