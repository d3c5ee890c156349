// What the executable needs around it in a container: the C and C++ libraries, and BusyBox for the entry point and for health
// checks. They are Debian's packages, downloaded and verified by apt with this machine's sources; nothing is installed.
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isInstalled, keptFolder, output, ReleaseError, scratchFolder, sha256 } from './tools.mjs';

const packages = ['libc6', 'libgcc-s1', 'libstdc++6', 'libatomic1', 'busybox', 'base-files'];
const applets =
  'sh cat cp df du env grep hostname id kill ls mkdir mv nc ps rm sed sleep tail tar wget';

function download(architecture, cwd) {
  const state = scratchFolder();
  mkdirSync(join(state, 'lists/partial'), { recursive: true });
  const settings = [
    ...[`Dir::State::Lists=${state}/lists`, `Dir::Cache=${state}`, 'Dir::State::status=/dev/null'],
    ...[`APT::Architecture=${architecture}`, `APT::Architectures=${architecture}`],
    'Acquire::Languages=none',
  ].flatMap((setting) => ['-o', setting]);
  // Without the machine's hooks, which would clean its own downloads away.
  writeFileSync(join(state, 'conf'), '#clear APT::Update;\n');
  const apt = (command, ...words) =>
    output(command, ['-c', join(state, 'conf'), ...settings, ...words], { cwd });
  apt('apt-get', 'update');
  // It has the license of GCC's libraries.
  const [gccBase] = /gcc-\d+-base/.exec(apt('apt-cache', 'depends', 'libgcc-s1')) ?? [];
  apt('apt-get', 'download', ...packages, ...(gccBase ? [gccBase] : []));
}

/** The paths of the packages. They are downloaded anew each day, for their security updates. */
export function basePackages(architecture) {
  if (!isInstalled('apt-get')) {
    throw new ReleaseError(
      "the image is made of Debian's packages: build it on Debian, for example in the container node:26",
    );
  }
  const day = new Date().toISOString().slice(0, 10);
  const name = `debian-${architecture}-${day}-${sha256(packages.join()).slice(0, 8)}`;
  const folder = keptFolder(name, (cwd) => download(architecture, cwd));
  return readdirSync(folder).map((file) => join(folder, file));
}

function unpack(file, tree) {
  output('dpkg-deb', ['--extract', file, tree]);
  // Where scanners for vulnerabilities look in images without dpkg.
  const records = join(tree, 'var/lib/dpkg/status.d');
  const control = output('dpkg-deb', ['--field', file]);
  mkdirSync(records, { recursive: true });
  writeFileSync(join(records, /^Package: (.*)/m.exec(control)[1]), control);
}

/** Fills the folder `tree` with the lowest layer. */
export function writeBase(tree, architecture) {
  for (const file of basePackages(architecture)) unpack(file, tree);
  for (const name of readdirSync(join(tree, 'usr/lib')).filter((one) => one.endsWith('-gnu'))) {
    rmSync(join(tree, 'usr/lib', name, 'gconv'), { recursive: true, force: true });
  }
  const busybox = ['/bin/busybox', '/usr/bin/busybox'].find((path) => existsSync(join(tree, path)));
  for (const name of applets.split(' ')) symlinkSync(busybox, join(tree, 'bin', name));
  writeFileSync(join(tree, 'etc/nsswitch.conf'), 'hosts: files dns\n');
}
