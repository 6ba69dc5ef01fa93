using System.Globalization;

namespace RaftKv.Hosting.Threading;

/// <summary>
/// The cultures of a thread. A replicated class may parse and format by them, so all threads that can run it need the
/// same ones. Otherwise its commands would give another state when they are replayed.
/// </summary>
internal sealed class ThreadCultures
{
    private readonly CultureInfo _culture = CultureInfo.CurrentCulture;
    private readonly CultureInfo _uiCulture = CultureInfo.CurrentUICulture;

    private ThreadCultures()
    {
    }

    /// <summary>The cultures of the calling thread.</summary>
    public static ThreadCultures Current => new();

    /// <summary>The default cultures of the process. Only a thread without a context shows them.</summary>
    public static ThreadCultures FindDefault()
    {
        var found = Current;
        var thread = new Thread(() => found = Current);
        thread.UnsafeStart();
        thread.Join();
        return found;
    }

    /// <summary>
    /// Creates a background thread with these cultures. Start it with <see cref="Thread.UnsafeStart()"/>: it serves all
    /// callers, so it must not inherit the trace and the log scopes of its creator.
    /// </summary>
    public Thread CreateThread(string name, Action run)
    {
        return new Thread(RunInCultures) { Name = name, IsBackground = true };

        void RunInCultures()
        {
            CultureInfo.CurrentCulture = _culture;
            CultureInfo.CurrentUICulture = _uiCulture;
            run();
        }
    }

    /// <summary>The names with a sample of the formats, because a program can change those under any name.</summary>
    public string Describe()
    {
        const decimal Number = -1234.5m;
        var time = new DateTime(2001, 12, 31, 23, 59, 0, DateTimeKind.Utc);
        return string.Create(_culture, $"'{_culture.Name}' ({Number:N}; {Number:C}; {time}) and '{_uiCulture.Name}'");
    }
}
