// The table of the large rows. It is printed row by row, so its columns have fixed widths.
const figures = [
  { key: 'cpuMs', title: 'CPU s', unit: 1000, digits: 2 },
  { key: 'clockMs', title: 'clock s', unit: 1000, digits: 2 },
  { key: 'peakMib', title: 'peak MiB', unit: 1, digits: 0 },
  { key: 'waitMs', title: 'longest wait ms', unit: 1, digits: 0 },
];
const nameWidth = 48;
const cellWidth = 24;

function line(name, cells) {
  const padded = cells.map((cell) => cell.padStart(cellWidth));
  return `| ${name.padEnd(nameWidth)} | ${padded.join(' | ')} |`;
}

function cell({ key, unit, digits }, tested, reference) {
  const [ours, theirs] = [tested?.[key], reference?.[key]];
  const text = (value) => (value === undefined ? '–' : (value / unit).toFixed(digits));
  const ratio = ours !== undefined && theirs > 0 ? `${(ours / theirs).toFixed(2)}×` : '–';
  return `${text(ours)} / ${text(theirs).padStart(6)} ${ratio.padStart(7)}`;
}

export function renderHead(tested, reference) {
  const titles = figures.map(({ title }) => title);
  const rules = figures.map(() => `${'-'.repeat(cellWidth - 1)}:`);
  return [
    `Each cell has ${tested.label} / ${reference.label}, and their ratio. Lower is better.\n`,
    line('step', titles),
    line('-'.repeat(nameWidth), rules),
  ].join('\n');
}

/** One line for each step that at least one server completed. */
export function renderSteps(row, tested, reference) {
  const longer = tested.length > reference.length ? tested : reference;
  return longer.map(({ name }, i) =>
    line(
      `${row.name}: ${name}`,
      figures.map((figure) => cell(figure, tested[i], reference[i])),
    ),
  );
}
