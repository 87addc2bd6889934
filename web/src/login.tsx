// Login with a token. The server keeps it in a cookie that scripts cannot read.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { post } from './api';
import { navigate, useLocation } from './router';
import { forgetSession } from './session';
import { Command, Status } from './ui';

export function LoginPage(): JSX.Element {
  const { query } = useLocation();
  const [token, setToken] = useState('');
  const [error, setError] = useState('');
  const [busy, setBusy] = useState(false);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    setError('');
    try {
      await post('/v1/session', { body: { token: token.trim() } });
      forgetSession();
      const to = query.get('to') ?? '';
      navigate(to.startsWith('/ui/') ? to : '/ui/', true);
    } catch (failure) {
      setError((failure as Error).message);
      setBusy(false);
    }
  };
  document.title = 'Log in – Remora';
  return (
    <main id="main" class="entrance" tabIndex={-1}>
      <div class="card">
        <p class="brand">Remora</p>
        <h1>Log in</h1>
        <p class="muted">
          Log in to <bdi>{location.host}</bdi> to see whether clients can write.
        </p>
        <form class="login" onSubmit={submit}>
          <label class="field" for="token">
            <b>Token</b>
          </label>
          <input
            id="token"
            type="password"
            autocomplete="current-password"
            autofocus
            required
            value={token}
            aria-describedby="token-help"
            onInput={(event) => setToken(event.currentTarget.value)}
          />
          {error && (
            <p role="alert">
              <Status tone="bad">{error}</Status>
            </p>
          )}
          <button type="submit" class="main" disabled={busy || !token.trim()}>
            {busy ? 'Logging in…' : 'Log in'}
          </button>
        </form>
        <div id="token-help" class="help">
          <p>
            An administrator creates a token on a node. The role <b>read</b> shows everything, <b>operate</b> also
            permits changes:
          </p>
          <Command>remora token create NAME --role operate</Command>
        </div>
      </div>
    </main>
  );
}
