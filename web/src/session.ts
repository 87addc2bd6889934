// Who is logged in.
import { get } from './api';
import { useLoad } from './load';
import type { Session } from './types';

let session: Session | undefined; // of the last page, until the new answer arrives

export const forgetSession = (): void => void (session = undefined);

export function useSession(): Session | undefined {
  useLoad(async (signal) => (session = await get('/v1/session', { signal })), []);
  return session;
}
