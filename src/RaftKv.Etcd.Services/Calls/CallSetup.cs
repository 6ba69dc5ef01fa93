using RaftKv.Etcd.Exit;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>The parts of a member that a <see cref="Call"/> uses. All calls of a method share one.</summary>
internal sealed class CallSetup(Func<Call, Access?> logIn, EndingQueue endings, ExitQueue exit, bool isStream)
{
    /// <summary>Finds out what the caller may do.</summary>
    public Func<Call, Access?> LogIn => logIn;

    /// <summary>Paces <see cref="Call.CancelSoon"/>.</summary>
    public EndingQueue Endings => endings;

    /// <summary>Counts the responses.</summary>
    public ExitQueue Exit => exit;

    /// <summary>Whether there may be more than one response.</summary>
    public bool IsStream => isStream;
}
