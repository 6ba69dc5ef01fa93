namespace RaftKv.Classes;

/// <summary>
/// A method of a class with a version has thrown an exception. What it had changed until then stays. The message and
/// the stack trace are in the servers' logs, because they may differ between servers.
/// </summary>
/// <param name="method">The class and the method, such as <c>Bookings.Book</c>.</param>
/// <param name="exceptionType">The name of the exception's type, without its namespace.</param>
public sealed class MethodFailedException(string method, string exceptionType)
    : Exception($"{method} has thrown {exceptionType}. Its changes until then stay; the servers' logs say more.")
{
    /// <summary>The class and the method, such as <c>Bookings.Book</c>.</summary>
    public string Method { get; } = method;

    /// <summary>The name of the exception's type, without its namespace.</summary>
    public string ExceptionType { get; } = exceptionType;
}
