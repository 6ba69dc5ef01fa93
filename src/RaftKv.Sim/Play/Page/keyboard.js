// The page's keys. A control that Tab has reached keeps its own keys. One that the mouse has clicked does not.

export function listenToKeys(commandOf) {
  let usesMouse = false;
  document.addEventListener('pointerdown', () => usesMouse = true, {capture: true});
  document.addEventListener('keydown', event => {
    const {target, key} = event;
    if (key === 'Tab') usesMouse = false;
    const isTyping = target.matches('input[type=text]');
    const isPressing = key === ' ' && target.matches('button, summary, [role=button], [type=checkbox]');
    const isForControl = !usesMouse && (isPressing || target.matches('select'));
    const command = commandOf(key);
    if (!command || isTyping || isForControl || event.ctrlKey || event.altKey || event.metaKey) return;
    event.preventDefault();
    event.stopPropagation();
    // Some browsers press a button when Space is released.
    if (isPressing) target.blur();
    command();
  }, {capture: true});
}
