// Builds the dashboard (src/dashboard) into one compressed HTML file, which the server imports as '#dashboard-page'.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as esbuild from 'esbuild';
import { root } from './project.mjs';

const compressedBytesMax = 150 * 1024;
const sha256 = (text) => createHash('sha256').update(text).digest('base64');

async function bundle(entry) {
  const { outputFiles } = await esbuild.build({
    absWorkingDir: root,
    entryPoints: [`src/dashboard/${entry}`],
    jsx: 'automatic',
    jsxImportSource: 'preact',
    bundle: true,
    minify: true,
    write: false,
    // This is for browsers, which may be older than the server.
    target: 'es2024',
    legalComments: 'none',
    logLevel: 'warning',
  });
  return outputFiles[0].text;
}

async function buildPage() {
  const [script, style] = await Promise.all([bundle('main.tsx'), bundle('style/index.css')]);
  const html = readFileSync(join(root, 'src/dashboard/index.html'), 'utf8')
    .replace('<!-- style -->', () => `<style>${style}</style>`)
    .replace('<!-- script -->', () => `<script>${script}</script>`);
  const compressed = gzipSync(html, { level: 9 });
  if (compressed.length > compressedBytesMax) {
    throw new Error(`the dashboard has ${compressed.length} bytes; ${compressedBytesMax} may be`);
  }
  return {
    gzipBase64: compressed.toString('base64'),
    scriptSha256: sha256(script),
    styleSha256: sha256(style),
  };
}

export default await buildPage();
