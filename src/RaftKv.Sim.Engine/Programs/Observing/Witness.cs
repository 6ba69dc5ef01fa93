using System.Runtime.InteropServices;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// What the hooks of libraries keep during one seed: the programs' assertions and exceptions, which go into the result,
/// and the state of TLS and SQLite that outlasts a process.
/// </summary>
internal sealed class Witness : IDisposable
{
    private readonly Dictionary<ProgramHost, CertificateStores> _stores = [];
    private readonly List<IDisposable> _kept = [];

    public Witness(SimWorld world, ProgramOptions options)
    {
        Current = this;
        Requests = new ServedRequests(seesBeginnings: options.HasDeployment);
        if (!world.Trace.IsRecording && options.Script is null)
            return;
        Texts = new WireTexts
        {
            HasPostgres = options.Services.Any(service => service.Kind == ServiceKind.Postgres),
            RaftKv = RaftKvText.For(options.Assemblies),
        };
        world.Network.Describe = Texts.Describe;
    }

    /// <summary>Occurs when a program throws an exception, whether or not it catches it.</summary>
    public event Action<ProgramProcess, Exception>? Thrown;

    /// <summary>Occurs when a program has written a line that is no stack frame.</summary>
    public event Action<ProgramProcess, string>? Logged;

    /// <summary>The witness of the seed that runs now.</summary>
    public static Witness Current { get; private set; } = null!;

    public ProgramAssertions Assertions { get; } = new();
    public ServerErrors Errors { get; } = new();
    public ServedRequests Requests { get; }

    /// <summary>Describes messages; null if neither a trace nor a script needs that.</summary>
    public WireTexts? Texts { get; }

    public CertificateStores StoresOf(ProgramHost host) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_stores, host, out _) ??= new CertificateStores(host);

    public void NoticeException(ProgramProcess process, Exception exception) => Thrown?.Invoke(process, exception);

    public void NoticeLine(ProgramProcess process, string line) => Logged?.Invoke(process, line);

    /// <summary>Disposes something when the seed has ended.</summary>
    public void Keep(IDisposable resource) => _kept.Add(resource);

    public SeedResult Complete(SeedResult result) => Errors.AddTo(Assertions.AddTo(result));

    public void Dispose() => _kept.ForEach(resource => resource.Dispose());
}
