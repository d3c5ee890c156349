/** The documents of the project as a reader sees them: prose, and blocks of code with their language. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { freePort } from '../free-port.ts';

export const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8');

const pagesIn = (folder: string): string[] =>
  readdirSync(join(projectRoot, folder))
    .filter((name) => name.endsWith('.md'))
    .map((name) => join(folder, name));

const besideCode = (readdirSync(join(projectRoot, 'src'), { recursive: true }) as string[])
  .filter((name) => name.endsWith('.md'))
  .map((name) => join('src', name));

export const documents = [...['.', 'docs', 'bench', 'scripts'].flatMap(pagesIn), ...besideCode];

/** What a user types and copies; the other documents are for those who work on tnatsd. */
export const manual = ['README.md', ...pagesIn('docs')];

/** Their commands need the `nats` CLI and whole clusters: runbooks.interop.test.ts runs them. */
export const runbooks = ['docs/SECURITY.md', 'docs/TROUBLESHOOTING.md', 'docs/UPGRADE.md'] as const;

/** Theirs need the `nats` CLI and one server: features.interop.test.ts runs them. */
export const featurePages = [
  'docs/JETSTREAM.md',
  'docs/DECLARED.md',
  'docs/ORDER.md',
  'docs/DEAD-LETTERS.md',
  'docs/STRONG-READS.md',
];

/** Its commands need a provider too: test/oidc/manual.interop.test.ts runs them. */
export const oidcPage = 'docs/OIDC.md';

/** Its commands need SeaweedFS: test/offload/manual.interop.test.ts runs them. */
export const offloadPage = 'docs/OFFLOAD.md';

/** walkthrough.interop.test.ts runs its commands. */
export const walkthroughPage = 'docs/WALKTHROUGH.md';

/** The tasks of a new user: guides.interop.test.ts runs their commands and programs. */
export const firstStepsPage = 'docs/FIRST-STEPS.md';
export const clusterPage = 'docs/REPLICATION.md';
export const clientsPage = 'docs/CLIENTS.md';
export const sitesPage = 'docs/CLUSTERS.md';
export const backupsPage = 'docs/BACKUPS.md';
export const restorePage = 'docs/RESTORE.md';
export const guides = [
  firstStepsPage,
  clusterPage,
  clientsPage,
  sitesPage,
  backupsPage,
  restorePage,
];

/** Its commands need curl: test/http/manual.interop.test.ts runs them. */
export const httpPage = 'docs/HTTP.md';

/** test/http/proxies.interop.test.ts runs its configurations. */
export const loadBalancersPage = 'docs/LOAD-BALANCERS.md';

export const certificates = join(projectRoot, 'test/fixtures/tls');

/** A configuration of the manual, with certificates that exist. */
export const withCertificates = (text: string): string =>
  text
    .replace(/\/etc\/nats(?=\/[\w-]+\.pem)/g, certificates)
    .replace(/\/var\/run\/secrets\/kubernetes\.io\/[\w/.]+/g, join(certificates, 'ca.pem'));

export interface Block {
  /** `document:line` */
  readonly place: string;
  readonly language: string;
  readonly text: string;
}

/** A block inside a list is indented. Its text comes without that indentation. */
export function blocksOf(document: string, language: string): Block[] {
  const text = read(document);
  return [...text.matchAll(/^( *)```(\w*)\n([\s\S]*?)^\1```$/gm)]
    .map((match) => ({
      place: `${document}:${text.slice(0, match.index).split('\n').length}`,
      language: match[2] ?? '',
      text: (match[3] ?? '').replace(new RegExp(`^${match[1]}`, 'gm'), ''),
    }))
    .filter((block) => block.language === language);
}

export interface Command {
  readonly place: string;
  readonly text: string;
  /** What stands behind `#`. */
  readonly comment: string;
}

/** The commands of all shell blocks. A backslash continues a line. */
export function commandsOf(document: string): Command[] {
  return blocksOf(document, 'sh').flatMap(({ place, text }) =>
    text
      .replace(/\\\n */g, '')
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => {
        const [command = '', ...comment] = line.split(/ +# /);
        return { place, text: command, comment: comment.join(' # ') };
      }),
  );
}

/** The ports that the manual uses, each with a free one in its place. */
export async function portsForExamples(): Promise<(text: string) => string> {
  const free = new Map<string, string>();
  for (const port of ['4222', '6222', '7222', '7422', '8222']) {
    free.set(port, String(await freePort()));
  }
  return (text) => text.replace(/\b[4678][24]22\b/g, (port) => free.get(port) ?? port);
}
