/** This server in the middle, and around it all that it is linked to. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { LinkRow, Links, Status } from '../../monitor/dashboard/documents.ts';
import { compact, count, millis, visible } from '../format.ts';
import { Note } from '../parts/layout.tsx';

const nodesMax = 16;
const box = { width: 190, height: 66 };
const columnX = 310;
const rowHeight = 86;

interface Point {
  x: number;
  y: number;
}

export function ServerMap({ status, links }: { status: Status; links: Links }) {
  const placed = place(links.rows.slice(0, nodesMax));
  const top = Math.min(0, ...placed.map(({ y }) => y)) - rowHeight / 2;
  const left = -columnX - box.width / 2 - 4;
  const frame = useRef<HTMLElement>(null);
  // On a narrow screen it begins with this server in sight.
  useLayoutEffect(() => {
    const { scrollWidth, clientWidth } = frame.current!;
    frame.current!.scrollLeft = (scrollWidth - clientWidth) / 2;
  }, []);
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also by keyboard */}
      <section ref={frame} class="scrolls" aria-label="Map" tabIndex={0}>
        <svg
          class="map"
          viewBox={`${left} ${top} ${-2 * left} ${-2 * top}`}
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
function place(rows: LinkRow[]): (LinkRow & Point)[] {
  const routes = rows.filter(({ kind }) => kind === 'route').length;
  const split = routes > 0 && routes < rows.length ? routes : Math.ceil(rows.length / 2);
  const column = (side: LinkRow[], x: number) =>
    side.map((row, i) => ({ ...row, x, y: (i - (side.length - 1) / 2) * rowHeight }));
  return [...column(rows.slice(0, split), -columnX), ...column(rows.slice(split), columnX)];
}

function Linked({ x, y, kind, name, connections, rttMs, inRate, outRate }: LinkRow & Point) {
  const edge = (Math.sign(x) * box.width) / 2;
  const lines =
    connections > 0
      ? [`${kind} · ${millis(rttMs)}`, `${compact(inRate)}/s in · ${compact(outRate)}/s out`]
      : [kind, 'offline'];
  return (
    <g data-kind={connections > 0 ? kind : 'offline'}>
      <path d={`M${edge} 0C${x / 2} 0 ${x / 2} ${y} ${x - edge} ${y}`} />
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
