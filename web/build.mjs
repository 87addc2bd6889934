// Builds dist/ from src/. The result depends only on the sources and on package-lock.json.
import { context } from 'esbuild';
import { copyFileSync, mkdirSync, rmSync } from 'node:fs';

const out = process.env.REMORA_WEB_OUT || 'dist'; // the test of dist/ builds into another directory
rmSync(out, { recursive: true, force: true });
mkdirSync(out, { recursive: true });
copyFileSync('src/index.html', `${out}/index.html`);

const build = await context({
  entryPoints: { app: 'src/main.tsx' },
  outdir: out,
  bundle: true,
  minify: true,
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
