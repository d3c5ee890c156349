/** This server in the middle, and around it all that it is linked to. On a phone they are below it. */
import type { LinkRow, Links, Status } from '../../monitor/dashboard/documents.ts';
import { compact, count, millis, visible } from '../format.ts';
import { Note } from '../parts/layout.tsx';
import { isPhone } from '../state/screen.ts';
import { useShared } from '../state/shared.ts';

const nodesMax = 16;
const box = { width: 190, height: 66 };
const columnX = 310;
const narrowColumnX = 115;
const rowHeight = 86;

interface Point {
  x: number;
  y: number;
}

export function ServerMap({ status, links }: { status: Status; links: Links }) {
  const isNarrow = useShared(isPhone);
  const placed = (isNarrow ? placeBelow : placeAround)(links.rows.slice(0, nodesMax));
  const ys = [0, ...placed.map(({ y }) => y)];
  const [top, bottom] = [Math.min(...ys) - rowHeight / 2, Math.max(...ys) + rowHeight / 2];
  const right = (isNarrow ? narrowColumnX : columnX) + box.width / 2 + 4;
  return (
    <>
      <section aria-label="Map">
        <svg
          class="map"
          viewBox={`${-right} ${top} ${2 * right} ${bottom - top}`}
          role="img"
          aria-label="Map of the links in the table below"
        >
          {placed.map((node) => (
            <Linked key={`${node.kind} ${node.name}`} {...node} />
          ))}
          <g class="self">
            <Box
              x={0}
              y={0}
              name={status.name}
              lines={['this server', `clients: ${count(status.connections)}`]}
            />
          </g>
        </svg>
      </section>
      {links.total > nodesMax && (
        <Note>{count(links.total - nodesMax)} more links are in the table.</Note>
      )}
    </>
  );
}

/** Its own cluster on the left and the rest on the right; half and half if one side would be empty. */
function placeAround(rows: LinkRow[]): (LinkRow & Point)[] {
  const routes = rows.filter(({ kind }) => kind === 'route').length;
  const split = routes > 0 && routes < rows.length ? routes : Math.ceil(rows.length / 2);
  const column = (side: LinkRow[], x: number) =>
    side.map((row, i) => ({ ...row, x, y: (i - (side.length - 1) / 2) * rowHeight }));
  return [...column(rows.slice(0, split), -columnX), ...column(rows.slice(split), columnX)];
}

function placeBelow(rows: LinkRow[]): (LinkRow & Point)[] {
  return rows.map((row, i) => ({
    ...row,
    x: i % 2 ? narrowColumnX : -narrowColumnX,
    y: (Math.floor(i / 2) + 1) * rowHeight,
  }));
}

function pathTo({ x, y }: Point): string {
  const edge = (Math.sign(x) * box.width) / 2;
  if (Math.abs(x) === narrowColumnX)
    return `M${Math.sign(x) * 4} ${box.height / 2}V${y}H${x - edge}`;
  return `M${edge} 0C${x / 2} 0 ${x / 2} ${y} ${x - edge} ${y}`;
}

function Linked({ x, y, kind, name, connections, rttMs, inRate, outRate }: LinkRow & Point) {
  const lines =
    connections > 0
      ? [`${kind} · ${millis(rttMs)}`, `${compact(inRate)}/s in · ${compact(outRate)}/s out`]
      : [kind, 'offline'];
  return (
    <g data-kind={connections > 0 ? kind : 'offline'}>
      <path d={pathTo({ x, y })} />
      <Box x={x} y={y} name={name} lines={lines} />
    </g>
  );
}

function Box({ x, y, name, lines }: Point & { name: string; lines: string[] }) {
  return (
    <g transform={`translate(${x} ${y})`}>
      <rect x={-box.width / 2} y={-box.height / 2} {...box} rx={8} />
      <text y={-11} class="name">
        {visible(visible(name), 16)}
      </text>
      {lines.map((line, i) => (
        <text key={line} y={7 + i * 15}>
          {line}
        </text>
      ))}
    </g>
  );
}
