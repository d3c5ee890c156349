// The container image as a folder in the OCI image layout, with a manifest for each processor. No container engine takes part.
import { chmodSync, copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { root } from '../project.mjs';
import { writeBase } from './image-base.mjs';
import { output, scratchFolder, sha256 } from './tools.mjs';

/** Debian and OCI agree on these names. */
export const architectures = { 'linux-x64': 'amd64', 'linux-arm64': 'arm64' };

/** As a number, because Kubernetes cannot tell from a name that it is not root. */
const user = 1000;
const mediaTypeOf = (kind) => `application/vnd.oci.image.${kind}`;

const containerConfig = (version) => ({
  User: `${user}:${user}`,
  Env: ['PATH=/usr/local/bin:/usr/bin:/bin', 'TNATSD_STORE_VOLUME=/data'],
  Entrypoint: ['docker-entrypoint.sh'],
  Cmd: ['nats-server', '--config', '/etc/nats/nats-server.conf'],
  ExposedPorts: { '4222/tcp': {}, '6222/tcp': {}, '8222/tcp': {} },
  WorkingDir: '/',
  Labels: {
    'org.opencontainers.image.title': 'tnatsd',
    'org.opencontainers.image.version': version,
  },
});

/** `release` is the folder with the executable. */
function writeServer(tree, release) {
  const copy = (folder, name, to, mode) => {
    const path = join(tree, to, name);
    mkdirSync(dirname(path), { recursive: true });
    copyFileSync(join(folder, name), path);
    chmodSync(path, mode);
  };
  copy(release, 'tnatsd', 'usr/local/bin', 0o755);
  copy(join(root, 'deploy/image'), 'docker-entrypoint.sh', 'usr/local/bin', 0o755);
  copy(join(root, 'deploy/image'), 'nats-server.conf', 'etc/nats', 0o644);
  for (const name of ['LICENSE', 'LICENSE.node', 'NOTICE'])
    copy(release, name, 'usr/share/doc/tnatsd', 0o644);
  symlinkSync('tnatsd', join(tree, 'usr/local/bin/nats-server'));
  // Where the default official image has them.
  symlinkSync('usr/local/bin/tnatsd', join(tree, 'nats-server'));
  symlinkSync('etc/nats/nats-server.conf', join(tree, 'nats-server.conf'));
  writeFileSync(
    join(tree, 'etc/passwd'),
    `root:x:0:0::/root:/bin/sh\nnats:x:${user}:${user}::/nonexistent:/bin/sh\n`,
  );
  writeFileSync(join(tree, 'etc/group'), `root:x:0:\nnats:x:${user}:\n`);
}

/** Group 0 may write too: OpenShift runs containers as any user of that group. */
function writeData(tree) {
  mkdirSync(join(tree, 'data'));
  chmodSync(join(tree, 'data'), 0o775);
}

/** An archive of what `fill` writes into a folder. The same files give the same bytes. */
function buildLayer(fill, owner = 0, top = '.') {
  const tree = scratchFolder();
  chmodSync(tree, 0o755);
  fill(tree);
  const same = ['--sort=name', '--mtime=@0', '--numeric-owner', `--owner=${owner}`, '--group=0'];
  return output('tar', ['-cf', '-', '--format=ustar', ...same, '-C', tree, top]);
}

/** Stores bytes under their hash, and returns their descriptor. */
function addBlob(layout, kind, bytes) {
  const hash = sha256(bytes);
  writeFileSync(join(layout, 'blobs/sha256', hash), bytes);
  return { mediaType: mediaTypeOf(kind), digest: `sha256:${hash}`, size: bytes.length };
}

const json = (value) => Buffer.from(JSON.stringify(value));
const document = (kind, fields) =>
  json({ schemaVersion: 2, mediaType: mediaTypeOf(kind), ...fields });
const addDocument = (layout, kind, fields) => addBlob(layout, kind, document(kind, fields));

async function addManifest(layout, version, architecture, release) {
  const archives = [
    buildLayer((tree) => writeBase(tree, architecture)),
    buildLayer(writeData, user, 'data'),
    buildLayer((tree) => writeServer(tree, release)),
  ];
  const packed = await Promise.all(archives.map((archive) => promisify(gzip)(archive)));
  const layers = packed.map((bytes) => addBlob(layout, 'layer.v1.tar+gzip', bytes));
  const platform = { architecture, os: 'linux' };
  const rootfs = { type: 'layers', diff_ids: archives.map((bytes) => `sha256:${sha256(bytes)}`) };
  const config = addBlob(
    layout,
    'config.v1+json',
    json({ ...platform, config: containerConfig(version), rootfs }),
  );
  return { ...addDocument(layout, 'manifest.v1+json', { config, layers }), platform };
}

/** `releases` are pairs of a platform and the folder with its executable. The tag is the version. */
export async function buildImage(layout, version, releases) {
  mkdirSync(join(layout, 'blobs/sha256'), { recursive: true });
  const manifests = await Promise.all(
    releases.map(([platform, folder]) =>
      addManifest(layout, version, architectures[platform], folder),
    ),
  );
  const image = addDocument(layout, 'index.v1+json', { manifests });
  const annotations = { 'org.opencontainers.image.ref.name': version };
  writeFileSync(
    join(layout, 'index.json'),
    document('index.v1+json', { manifests: [{ ...image, annotations }] }),
  );
  writeFileSync(join(layout, 'oci-layout'), json({ imageLayoutVersion: '1.0.0' }));
}
