// Builds dist/ from src/. The result depends only on the sources, the API and package-lock.json.
import { context } from 'esbuild';
import { copyFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';

const out = process.env.REMORA_WEB_OUT || 'dist'; // the test of dist/ builds into another directory
rmSync(out, { recursive: true, force: true });
mkdirSync(out, { recursive: true });
copyFileSync('src/index.html', `${out}/index.html`);

// The least role for each request that needs more than "read", so that a page offers no others.
const { paths } = JSON.parse(readFileSync('../api/openapi.json', 'utf8'));
const roles = Object.entries(paths)
  .flatMap(([path, methods]) => Object.entries(methods).map(([method, x]) => [`${method} ${path}`, x['x-role']]))
  .filter(([, role]) => role === 'operate' || role === 'admin');

const build = await context({
  entryPoints: { app: 'src/main.tsx' },
  outdir: out,
  bundle: true,
  minify: true,
  define: { ROLES: JSON.stringify(Object.fromEntries(roles)) },
  format: 'esm',
  target: 'es2022',
  jsx: 'automatic',
  jsxImportSource: 'preact',
  legalComments: 'eof', // the licences of the dependencies
  logLevel: 'info',
});
if (process.argv.includes('--watch')) {
  await build.watch();
} else {
  await build.rebuild();
  await build.dispose();
}
