// The choice of a new primary, grouped by data center.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { sentence } from './format';
import type { Candidate, ClusterStatus as Cluster } from './types';
import { Name, marked } from './ui';

interface Props {
  cluster: Cluster;
  candidates: Candidate[];
  chosen: string;
  choose(to: string): void;
}

interface Choice extends Candidate {
  asked: boolean; // the dry run has answered for this server
  centre: string;
}

export function Candidates({ cluster, candidates, chosen, choose }: Props): JSX.Element {
  // The first answer has the reasons for all servers. Until then, the names are known. A server keeps
  // its place when the dry run is repeated.
  const [known, setKnown] = useState<Candidate[]>([]);
  useEffect(() => {
    setKnown((old) => [
      ...old.map((server) => candidates.find(({ addr }) => addr === server.addr) ?? server),
      ...candidates.filter(({ addr }) => !old.some((server) => server.addr === addr)),
    ]);
  }, [candidates]);
  const centreOf = (server: string | undefined): string =>
    cluster.instances?.find(({ addr }) => addr === server)?.data_center ?? '';
  const others = (cluster.instances ?? []).filter(
    ({ addr }) => addr !== cluster.primary && !known.some((c) => c.addr === addr),
  );
  const list: Choice[] = [
    ...known.map((candidate) => ({ ...candidate, asked: true, centre: centreOf(candidate.addr) })),
    ...others.map(({ addr }) => ({ addr, eligible: true, asked: false, centre: centreOf(addr) })),
  ];
  const home = centreOf(cluster.primary);
  const centres = [...new Set([home, ...list.map(({ centre }) => centre)])];
  const option = (server: Choice): JSX.Element => (
    <Option key={server.addr} server={server} checked={server.addr === chosen} choose={choose} />
  );
  return (
    <fieldset>
      <legend>New primary</legend>
      {cluster.primary && (
        <p class="muted">
          Now: <Name>{cluster.primary}</Name>
          {home && (
            <>
              , data center <Name>{home}</Name>
            </>
          )}
        </p>
      )}
      {centres.length === 1
        ? list.map(option)
        : centres.map((centre) => {
            const members = list.filter((server) => server.centre === centre);
            return (
              members.length > 0 && (
                <fieldset key={centre} class="centre">
                  <legend>
                    {!centre ? (
                      'Data center not known'
                    ) : (
                      <>
                        {centre === home ? 'Same data center' : 'Other data center'}: <Name>{centre}</Name>
                      </>
                    )}
                  </legend>
                  {members.map(option)}
                </fieldset>
              )
            );
          })}
      {list.length === 0 && <p>The cluster has no other server.</p>}
    </fieldset>
  );
}

function Option({
  server: { addr, eligible: fit, refusals, rank, asked, centre },
  checked,
  choose,
}: {
  server: Choice;
  checked: boolean;
  choose(to: string): void;
}): JSX.Element {
  // All reasons, but only one remedy.
  const reasons = refusals?.length
    ? `${refusals.map((r) => `${r.title}.`).join(' ')} ${sentence(refusals[0]!.remedy)}`
    : 'the reason is not known.';
  return (
    <label class="choice">
      <input type="radio" name="to" value={addr} checked={checked} disabled={!fit} onChange={() => choose(addr)} />
      <b>
        <Name>{addr}</Name>
        {centre && (
          <small>
            , <Name>{centre}</Name>
          </small>
        )}
      </b>
      <span>
        {fit ? (rank?.join(', ') ?? (asked ? 'possible' : 'not checked yet')) : marked(`Not possible: ${reasons}`)}
      </span>
    </label>
  );
}
