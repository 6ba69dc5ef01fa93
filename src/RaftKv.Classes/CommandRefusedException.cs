namespace RaftKv.Classes;

/// <summary>
/// A method of a replicated class refuses its call. Throw it before the method changes anything. The caller gets this
/// exception with the same message. Servers do not compare that text, so a new build may change it. For any other
/// exception, see <see cref="MethodFailedException"/>.
/// </summary>
public sealed class CommandRefusedException(string message) : Exception(message);
