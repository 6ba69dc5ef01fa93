namespace RaftKv.Sim.Programs;

/// <summary>Follows the requests to all ASP.NET Core servers of a seed, once somebody listens for their ends.</summary>
/// <param name="seesBeginnings">Whether <see cref="Open"/> and the times of the requests are needed.</param>
internal sealed class ServedRequests(bool seesBeginnings)
{
    private const string BeginEvent = "Microsoft.AspNetCore.Hosting.BeginRequest";
    private const string EndEvent = "Microsoft.AspNetCore.Hosting.EndRequest";

    private readonly List<ServedRequest> _open = [];

    public event Action<ServedRequest>? Ended;

    /// <summary>The requests in progress, oldest first.</summary>
    public IEnumerable<ServedRequest> Open => _open.Where(request => !request.Process.HasEnded);

    public bool Wants(string name) => Ended is not null && (name == EndEvent || (name == BeginEvent && seesBeginnings));

    /// <summary>Notes an event of ASP.NET Core about a request.</summary>
    public void Notice(string name, object context, Exception? exception)
    {
        var process = ProgramProcess.Current;
        if (Ended is null || process.HasEnded || process.Host.World.Failure is not null)
            return;
        _open.RemoveAll(each => each.Process.HasEnded);
        if (_open.Find(each => each.Context == context) is not { } request)
        {
            request = new ServedRequest(process, context);
            _open.Add(request);
        }

        if (name is EndEvent or ServerErrors.UnhandledEvent)
        {
            _open.Remove(request);
            request.End(exception);
            Ended(request);
        }
        else if (exception is not null)
        {
            request.Caught(exception);
        }
    }
}
