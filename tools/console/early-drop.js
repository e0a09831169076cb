// Refuses drops until the page's own script has run. The browser would otherwise open a dropped file, possibly in place of
// the page. Both verifier pages run this before their body is shown.
{
  const refuse = (/** @type {DragEvent} */ event) => {
    event.preventDefault();
    if (event.dataTransfer) event.dataTransfer.dropEffect = 'none';
  };
  addEventListener('dragover', refuse);
  addEventListener('drop', refuse);
  addEventListener('DOMContentLoaded', () => {
    removeEventListener('dragover', refuse);
    removeEventListener('drop', refuse);
  });
}
