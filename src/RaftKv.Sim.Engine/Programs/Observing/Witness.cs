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
        if (!world.Trace.IsRecording)
            return;
        Texts = new WireTexts
        {
            HasPostgres = options.Services.Any(service => service.Kind == ServiceKind.Postgres),
            RaftKv = RaftKvText.For(options.Assemblies),
        };
        world.Network.Describe = Texts.Describe;
    }

    /// <summary>The witness of the seed that runs now.</summary>
    public static Witness Current { get; private set; } = null!;

    public ProgramAssertions Assertions { get; } = new();
    public ServerErrors Errors { get; } = new();

    /// <summary>Null unless this is a calm seed with a deployment.</summary>
    public RequestWatch? Requests { get; set; }

    /// <summary>Describes messages; null if nobody reads the trace.</summary>
    public WireTexts? Texts { get; }

    public CertificateStores StoresOf(ProgramHost host) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_stores, host, out _) ??= new CertificateStores(host);

    /// <summary>Disposes something when the seed has ended.</summary>
    public void Keep(IDisposable resource) => _kept.Add(resource);

    public SeedResult Complete(SeedResult result) => Errors.AddTo(Assertions.AddTo(result));

    public void Dispose() => _kept.ForEach(resource => resource.Dispose());
}
