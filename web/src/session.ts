// Who is logged in.
import { useEffect, useState } from 'preact/hooks';
import { get } from './api';
import type { Session } from './types';

let session: Promise<Session> | undefined;

export const forgetSession = (): void => void (session = undefined);

export function useSession(): Session | undefined {
  const [value, setValue] = useState<Session>();
  useEffect(() => {
    session ??= get<Session>('/v1/session');
    session.then(setValue, () => (session = undefined)); // the stream reports a missing connection
  }, []);
  return value;
}
