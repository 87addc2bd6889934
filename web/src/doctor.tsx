// Problems of the set-up that would affect a failover.
import type { JSX } from 'preact';
import type { DoctorFinding as Finding } from './types';
import { ActionButton } from './acting';
import { get, now } from './api';
import { plural, time } from './format';
import { useLoad } from './load';
import { FleetPage } from './page';
import { clusterLink } from './router';
import { Command, Missing, Name, Section, Status, Title, type Tone, marked, prose, Reference } from './ui';

const severities: [Finding['severity'], Tone, string][] = [
  ['error', 'bad', 'Error'],
  ['warning', 'warn', 'Warning'],
  ['unknown', 'unknown', 'Incomplete check'],
  ['advice', 'info', 'Hint'],
];

/** Puts equal elements into one group. Their order stays. */
function group<T>(list: T[], keyOf: (element: T) => unknown): T[][] {
  const groups = new Map<string, T[]>();
  for (const element of list) {
    const key = JSON.stringify(keyOf(element));
    groups.set(key, [...(groups.get(key) ?? []), element]);
  }
  return [...groups.values()];
}

/** The same problem in several places is one problem, as in `remora doctor`. */
const problemsOf = (findings: Finding[]): Finding[][] =>
  group(findings, ({ check, severity, cluster, message: sentence }) => [check, severity, cluster, sentence]);

export function DoctorPage(): JSX.Element {
  const report = useLoad(async (signal) => ({ ...(await get('/v1/doctor', { signal })), received: now() }), [], {
    every: 60_000,
    followsStream: true,
  });
  const { data } = report;
  const problems = problemsOf(data?.findings ?? []);
  const fixable = problems.filter((list) => list.some((finding) => finding.fix)).length;
  const count = (severity: Finding['severity']): number =>
    problems.filter(([first]) => first!.severity === severity).length;
  const counts = severities
    .filter(([severity]) => count(severity) > 0)
    .map(([severity, , word]) => plural(count(severity), word.toLowerCase()));
  return (
    <FleetPage nav="/ui/doctor" title="Doctor">
      <Section
        id="doctor"
        title={data ? counts.join(', ') || 'No problems found' : 'Checking the configuration'}
        head={
          <div class="buttons right">
            <button type="button" disabled={report.loading} onClick={report.reload}>
              {report.loading ? 'Checking…' : 'Check again'}
            </button>
          </div>
        }>
        {!data && !report.error ? (
          <p class="muted" role="status">
            Remora reads all servers and proxies. This takes up to 9&nbsp;s.
          </p>
        ) : (
          <Missing from={report} what="The report" />
        )}
        {data && (
          <>
            {data.verdict && (
              <p>
                <Status tone={count('error') > 0 ? 'bad' : 'info'}>{data.verdict}</Status>
              </p>
            )}
            {data.readiness
              ?.filter(({ readiness }, _, all) => all.length === 1 || !readiness.level.startsWith('ready'))
              .map(({ cluster, readiness }) => (
                <p key={cluster}>
                  Failover of <Name>{cluster}</Name>: {marked(readiness.message)}.
                </p>
              ))}
            <p class="muted">
              <Name>{data.node}</Name> made {plural(data.checks, 'different check')} on {plural(data.servers, 'server')}{' '}
              and {plural(data.sidecars, 'sidecar')} at {time(data.received)}&nbsp;UTC. The same problem in several
              places counts once.
            </p>
          </>
        )}
        {fixable > 0 && (
          <>
            <p>
              Remora can correct {fixable} of the {problems.length} entries below.
            </p>
            <div class="do">
              <ActionButton kind="fix">Correct the settings</ActionButton>
              <Command>remora doctor --fix</Command>
            </div>
          </>
        )}
        <ul class="findings doctor">
          {severities.flatMap(([severity, tone, word]) =>
            problems
              .filter(([first]) => first!.severity === severity)
              .map((list, i) => <DoctorItem key={severity + i} list={list} tone={tone} word={word} />),
          )}
        </ul>
      </Section>
    </FleetPage>
  );
}

/** Where to run statements. In another place they can stop replication. */
function whereToRun(list: Finding[]): string {
  const places = [...new Set(list.map(({ advice, location: where }) => advice?.target ?? where))];
  const names = places.join(', ');
  switch (list[0]!.advice?.place) {
    case 'primary':
      return `Once on the primary ${names}, never on a replica`;
    case 'proxy':
      return `In the ProxySQL admin interface on ${names}`;
  }
  return `On ${places.length > 1 ? 'each of ' : ''}${names}, in one session`;
}

function DoctorItem({ list, tone, word }: { list: Finding[]; tone: Tone; word: string }): JSX.Element {
  const first = list[0]!;
  const fixed = list.filter((finding) => finding.fix).map((finding) => finding.location);
  const solutions = group(list, ({ advice }) => [advice?.place, advice?.text, advice?.statements]);
  return (
    <li>
      <Reference prefix="check-" code={first.check}>
        {first.check}
      </Reference>
      <h3 class={`st ${tone}`}>
        {word}: <Title>{first.message}</Title>
      </h3>
      <p class="muted">
        {first.cluster && (
          <>
            <a href={clusterLink(first.cluster)}>
              <Name>{first.cluster}</Name>
            </a>
            :{' '}
          </>
        )}
        <Name>{[...new Set(list.map(({ location: where }) => where))].join(', ')}</Name>
      </p>
      <p>{prose(first.reason)}</p>
      {fixed.length > 0 && (
        <p class="act">
          Remora can correct this{fixed.length < list.length && ` on ${fixed.join(', ')}`}. To do it yourself:
        </p>
      )}
      {solutions.map((same, i) => (
        <Solution key={i} list={same} />
      ))}
    </li>
  );
}

function Solution({ list }: { list: Finding[] }): JSX.Element {
  const { precondition, text, statements } = list[0]!.advice ?? {};
  return (
    <>
      {precondition && <p class="act">{prose(precondition)}</p>}
      {!!statements?.length && (
        <>
          <p class="act">{whereToRun(list)}:</p>
          <Command>{statements.map((statement) => `${statement};`).join('\n')}</Command>
        </>
      )}
      {text && (
        <p>
          <span class="act">You:</span> {prose(text)}
        </p>
      )}
    </>
  );
}
