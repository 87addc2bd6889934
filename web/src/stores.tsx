// What the KV stores hold, and the files that sidecars render from them.
import type { JSX } from 'preact';
import type { TopologyStored as Store, TopologyFile as File } from './types';
import { ActionButton } from './acting';
import { ApiError, get } from './api';
import { plural } from './format';
import { useFleet } from './live';
import { useLoad } from './load';
import { Page, Path } from './page';
import { navigate, useLocation, withQuery } from './router';
import { Missing, Name, Section, Status, prose } from './ui';

export function StoresPage(): JSX.Element {
  const { query } = useLocation();
  const live = useFleet();
  const names = live.data?.clusters?.map((row) => row.name).sort() ?? [];
  const name = query.get('cluster') || names[0];
  return (
    <Page nav="/ui/stores" live={live} path={<Path title="Stores" />}>
      {name && <Stores name={name} names={names} />}
    </Page>
  );
}

async function readStores(cluster: string, signal: AbortSignal): Promise<Store[]> {
  try {
    return (await get('/v1/clusters/{cluster}/kv', { path: { cluster }, signal })).stores ?? [];
  } catch (error) {
    // The only reason for this status is that no store is configured.
    if (error instanceof ApiError && error.status === 400) return [];
    throw error;
  }
}

const refresh = { every: 3000, followsStream: true };

function Stores({ name, names }: { name: string; names: string[] }): JSX.Element {
  const stores = useLoad((signal) => readStores(name, signal), [name], refresh);
  const input = useLoad(
    (signal) => get('/v1/clusters/{cluster}/snapshot', { path: { cluster: name }, signal }),
    [name],
    refresh,
  );
  const snapshot = input.loading ? undefined : input.data?.snapshot; // that of another cluster has another epoch
  const epoch = snapshot?.route.epoch;
  return (
    <>
      <Section
        id="stores"
        title="KV stores"
        head={
          <>
            <label>
              Cluster{' '}
              <select value={name} onChange={(event) => navigate(withQuery({ cluster: event.currentTarget.value }))}>
                {!names.includes(name) && <option value={name}>{name.slice(0, 64)}</option>}
                {names.map((option) => (
                  <option key={option}>{option}</option>
                ))}
              </select>
            </label>
            {epoch !== undefined && <span class="muted">Current route: epoch {epoch}</span>}
            <div class="buttons right">
              {!!stores.data?.length && (
                <ActionButton kind="publish" cluster={name}>
                  Write the route again
                </ActionButton>
              )}
            </div>
          </>
        }>
        <Missing from={stores} what="The stores" />
        {stores.data?.length === 0 && <p class="muted">No KV store is configured.</p>}
        <ul class="findings">
          {!stores.loading && stores.data?.map((store) => <StoreItem key={store.store} store={store} epoch={epoch} />)}
        </ul>
      </Section>
      <Section id="files" title="Rendered files">
        <Missing from={input} what="The list of files" />
        <Files files={snapshot && (snapshot.files ?? [])} />
      </Section>
    </>
  );
}

function StoreItem({ store, epoch }: { store: Store; epoch: number | undefined }): JSX.Element {
  const changes = store.changes ?? [];
  const old = epoch !== undefined && store.epoch < epoch;
  return (
    <li>
      {!store.error && <span class="code">epoch {store.epoch}</span>}
      <h3>
        <Name>{store.store}</Name>:{' '}
        {store.error ? (
          <Status tone="bad">Cannot be read</Status>
        ) : changes.length > 0 || old ? (
          <Status tone="bad">
            {changes.length ? `${plural(changes.length, 'key differs', 'keys differ')}` : 'Has an old route'}
          </Status>
        ) : (
          <Status tone="ok">Has the current route</Status>
        )}
      </h3>
      {store.error && <p>{prose(store.error)}</p>}
      {changes.length > 0 && (
        <table class="keys">
          <thead>
            <tr>
              <th>Key</th>
              <th>In the store</th>
              <th>Correct</th>
            </tr>
          </thead>
          <tbody>
            {changes.map((change) => (
              <tr key={change.key}>
                <td>
                  <code>{change.key}</code>
                </td>
                <td>{change.actual || <span class="muted">missing</span>}</td>
                <td>{change.expected || <span class="muted">no key</span>}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {store.document != null && (
        <details>
          <summary>Document</summary>
          <pre tabIndex={0}>{JSON.stringify(store.document, null, 2)}</pre>
        </details>
      )}
    </li>
  );
}

function Files({ files }: { files: File[] | undefined }): JSX.Element | null {
  if (!files) return null;
  if (files.length === 0) return <p class="muted">The sidecars render no files.</p>;
  return (
    <table class="files">
      <thead>
        <tr>
          <th>Node</th>
          <th>File</th>
          <th>State</th>
        </tr>
      </thead>
      <tbody>
        {files.map((file) => (
          <tr key={file.node + file.destination}>
            <td class="name">
              <Name>{file.node}</Name>
            </td>
            <td>
              <code>{file.destination}</code>
            </td>
            <td>
              <Status tone={file.valid ? 'ok' : 'bad'}>{file.valid ? 'Current' : 'Failed'}</Status>{' '}
              {!file.valid && prose(file.message)}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
