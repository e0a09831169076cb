// Reads a Mermaid flowchart from standard input, and prints it as SVG. The argument is the id of the SVG element.
import { text } from 'node:stream/consumers';
import { flowchart } from '@mermaid-js/diagram-flowchart';
import mermaid from '@mermaid-js/mermaid-base';

await mermaid.registerPlugins([flowchart]);
try {
  const { svg } = await mermaid.render(process.argv[1], await text(process.stdin));
  process.stdout.write(svg);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
