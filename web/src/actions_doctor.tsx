// Lets the doctor correct settings. The request lists the fixes, so it needs no ID of a plan.
import type { JSX } from 'preact';
import { by, get, post } from './api';
import { Dialog } from './dialog';
import { command, plural } from './format';
import { useLoad } from './load';
import { replyOf } from './preview';
import type { DoctorFix as Fix } from './types';
import { Name } from './ui';

const placeOf = ({ proxy, server = '' }: Fix): string => (proxy ? `ProxySQL on ${proxy}` : server);

export function FixDialog({ cluster, close }: { cluster: string | undefined; close: () => void }): JSX.Element {
  const report = useLoad(async (signal) => {
    const { findings } = await get('/v1/doctor', { query: { cluster }, signal });
    return { reply: (findings ?? []).flatMap(({ fix }) => fix ?? []), plan: '' };
  }, []);
  const fixes = replyOf(report);
  const run = async (): Promise<string> => {
    const { results } = await post('/v1/doctor/fix', { body: { cluster, fixes: fixes ?? [], by } });
    const failures = (results ?? []).flatMap(({ fix, error }) => (error ? [`${placeOf(fix)}: ${error}`] : []));
    const done = `Applied ${plural((results ?? []).length - failures.length, 'fix', 'fixes')}.`;
    if (failures.length > 0) throw new Error(`${done} ${failures.join('; ')}`);
    return done;
  };
  return (
    <Dialog
      title={`Correct the settings of ${cluster ?? 'all clusters'}`}
      label={`Apply ${fixes ? plural(fixes.length, 'fix', 'fixes') : 'the fixes'}`}
      command={command('remora', 'doctor', ...(cluster ? [cluster] : []), '--fix')}
      isTall
      preview={report}
      run={fixes?.length ? run : undefined}
      close={close}>
      {fixes && (
        <div>
          <h3>What changes</h3>
          {fixes.length === 0 && <p>There is nothing that Remora can correct.</p>}
          <ul class="steps">
            {fixes.map((fix, i) => (
              <li key={i}>
                <Name>{placeOf(fix)}</Name>:{' '}
                <code>
                  {fix.settings?.map(({ name, value }) => (value ? `${name} = ${value}` : `reset ${name}`)).join(', ')}
                </code>
                {fix.restarts_applier && '. Remora restarts the SQL thread for this.'}
              </li>
            ))}
          </ul>
        </div>
      )}
    </Dialog>
  );
}
