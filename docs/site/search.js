// Starts the theme's search from a folder. A page at file:// may not load a worker from a file, and the theme's own remedy
// comes from a CDN. So package/manual.py appends the worker's program to this file, as the constant SEARCH_WORKER.

// Runs in the worker, before the theme's listener. The theme takes every word for a prefix, so the "a" and "do" of a
// question would find "Alternatives" and "Down". And it takes the dashes of an option for a syntax error.
function cleanQuery({data: message}) {
  const QUERY = 2;
  if (message.type !== QUERY) return;
  const words = message.data.split(/[\s?]+|--+/).filter((word) => word && lunr.stopWordFilter(word.toLowerCase()));
  if (words.length) message.data = words.join(" ");
}

Worker = class extends Worker {
  constructor() {
    const program = [`addEventListener("message", ${cleanQuery});\n`, SEARCH_WORKER];
    super(URL.createObjectURL(new Blob(program, {type: "text/javascript"})));
  }
};
