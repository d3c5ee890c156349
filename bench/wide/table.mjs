// The table of the wide bench. It is printed row by row, so its columns have fixed widths.
import { quantile, ratios } from '../statistics.mjs';

const titleWidth = 62;
const headings = ['ops/s', 'reference', '× speed', 'CPU µs/op', 'reference', '× CPU'];

const median = (values) => quantile(values, 0.5);
const line = (title, cells) =>
  `| ${title.padEnd(titleWidth)} | ${cells.map((cell) => cell.padStart(9)).join(' | ')} |`;
const figure = (value) => value.toFixed(value < 100 ? 1 : 0);

/** Both ratios are above 1 if tnatsd is better. */
export function summarize({ title, setup, traits, isLate }, { tested, reference, floor = [] }) {
  const compare = (field, higherIsBetter, other = reference) => {
    const [ours, theirs] = [tested, other].map((samples) => samples.map((one) => one[field]));
    return {
      tested: median(ours),
      reference: median(theirs),
      ratio: median(ratios(ours, theirs, higherIsBetter)),
    };
  };
  return {
    title,
    setup,
    traits,
    isLate,
    speed: compare('rate', true),
    cpuNs: compare('server_cpu_ns', false),
    ...(floor.length > 0 && {
      floor: { clients: tested[0].clients, ...compare('rate', true, floor) },
    }),
    ...(traits === 'paced' && { p50: compare('p50_us', false), p99: compare('p99_us', false) }),
  };
}

export function renderHead() {
  return [
    line('row', headings),
    line(
      '-'.repeat(titleWidth),
      headings.map(() => '--------:'),
    ),
  ].join('\n');
}

export function renderRow({ title, traits, speed, cpuNs, floor, p50, p99 }) {
  const below = (what, { tested, reference, ratio }) =>
    line(`  ${what}`, [figure(tested), figure(reference), ratio.toFixed(2), '', '', '']);
  const own = line(traits === '' ? title : `${title} (${traits})`, [
    figure(speed.tested),
    figure(speed.reference),
    speed.ratio.toFixed(2),
    figure(cpuNs.tested / 1000),
    figure(cpuNs.reference / 1000),
    cpuNs.ratio.toFixed(2),
  ]);
  if (floor) return `${own}\n${below(`beside the floor with ${floor.clients} waiting`, floor)}`;
  if (p50 === undefined) return own;
  return [own, below('median in µs', p50), below('p99 in µs', p99)].join('\n');
}

function renderMeans(what, rows) {
  const mean = (field) =>
    Math.exp(rows.reduce((sum, row) => sum + Math.log(row[field].ratio), 0) / rows.length).toFixed(
      2,
    );
  const slower = rows.filter(({ speed }) => speed.ratio < 0.9).length;
  return `${what}: speed ${mean('speed')}, CPU ${mean('cpuNs')}; ${slower} of ${rows.length} rows are below 0.9`;
}

/** The setups whose reference is not nats-server with the same load. */
const otherReferences = {
  http: 'The HTTP API beside the same work over NATS with nats-server',
  mosquitto: 'Beside mosquitto',
  denials: 'A user with denials beside one without rules',
  rights: 'A user with rights beside one without rules',
};

export function renderSummary(all) {
  const rows = all.filter(({ setup, traits }) => !(setup in otherReferences) && traits !== 'paced');
  const groups = [
    ['Geometric mean beside nats-server', rows],
    ['Without the rows that wait for syncs', rows.filter(({ traits }) => traits !== 'synced')],
    ['Only the rows that were written after tuning', rows.filter(({ isLate }) => isLate)],
    ...Object.entries(otherReferences).map(([name, what]) => [
      what,
      all.filter(({ setup }) => setup === name),
    ]),
  ];
  const means = groups
    .filter(([, some]) => some.length > 0)
    .map(([what, some]) => renderMeans(what, some));
  const worst = rows.toSorted((a, b) => a.speed.ratio - b.speed.ratio).slice(0, 10);
  return ['', ...means, '', 'The worst rows:', '', renderHead(), ...worst.map(renderRow), ''].join(
    '\n',
  );
}
