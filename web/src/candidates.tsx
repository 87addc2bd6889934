// The choice of a new primary, grouped by data center.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { sentence } from './format';
import type { Candidate, ClusterStatus as Cluster } from './types';
import { Name, marked } from './ui';

interface Props {
  cluster: Cluster;
  situation: string; // when it changes, the earlier answers are old
  candidates: Candidate[] | undefined;
  chosen: string;
  choose(to: string): void;
}

interface Choice extends Candidate {
  asked: boolean; // the dry run has answered for this server
  center: string;
}

export function Candidates({ cluster, situation, candidates, chosen, choose }: Props): JSX.Element {
  // The first answer has the reasons for all servers. Until then, the names are known. A server keeps
  // its place when the dry run is repeated.
  const [answers, setAnswers] = useState<(Candidate & { situation: string })[]>([]);
  useEffect(() => {
    const fresh = (candidates ?? []).map((candidate) => ({ ...candidate, situation }));
    setAnswers((old) => [
      ...old.map((server) => fresh.find(({ addr }) => addr === server.addr) ?? server),
      ...fresh.filter(({ addr }) => !old.some((server) => server.addr === addr)),
    ]);
  }, [candidates]);
  const known = answers.filter(({ addr }) => addr !== cluster.primary);
  const centerOf = (server: string | undefined): string =>
    cluster.servers?.find(({ addr }) => addr === server)?.data_center ?? '';
  const others = (cluster.servers ?? []).filter(
    ({ addr }) => addr !== cluster.primary && !known.some((c) => c.addr === addr),
  );
  const unchecked = ({ addr }: { addr: string }): Choice => ({
    addr,
    eligible: true,
    asked: false,
    center: centerOf(addr),
  });
  const list: Choice[] = [
    ...known.map((x) => (x.situation === situation ? { ...x, asked: true, center: centerOf(x.addr) } : unchecked(x))),
    ...others.map(unchecked),
  ];
  const home = centerOf(cluster.primary);
  const centers = [...new Set([home, ...list.map(({ center }) => center)])];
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
      {centers.length === 1
        ? list.map(option)
        : centers.map((center) => {
            const members = list.filter((server) => server.center === center);
            return (
              members.length > 0 && (
                <fieldset key={center} class="center">
                  <legend>
                    {!center ? (
                      'Data center not known'
                    ) : (
                      <>
                        {center === home ? 'Same data center' : 'Other data center'}: <Name>{center}</Name>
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
  server: { addr, eligible: fit, refusals, rank, asked, center },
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
        {center && (
          <small>
            , <Name>{center}</Name>
          </small>
        )}
      </b>
      <span>
        {fit ? (rank?.join(', ') ?? (asked ? 'possible' : 'not checked yet')) : marked(`Not possible: ${reasons}`)}
      </span>
    </label>
  );
}
