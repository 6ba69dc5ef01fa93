using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.Node.Startup;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Node.Commands;

/// <summary>Options that several commands share.</summary>
internal sealed class ClientOptions
{
    /// <summary>Port of the first node of a local cluster.</summary>
    public const int FirstPort = 7001;

    // The file may be a pipe, which gives its content only once.
    private IReadOnlyList<string>? _addressesInFile;
    private Login? _login;
    private bool _hasCheckedCertificate;

    /// <summary>The cluster id.</summary>
    public Option<string> Cluster { get; } = ClusterId();

    /// <summary>The addresses of the nodes.</summary>
    public Option<string> Endpoints { get; } = new("--endpoints")
    {
        Description = $"Addresses of the nodes, or of some of them. Overrides {Variables.Endpoints}.",
        HelpName = "a,b,c",
        DefaultValueFactory = _ => Environment.GetEnvironmentVariable(Variables.Endpoints)
            ?? $"127.0.0.1:{FirstPort},127.0.0.1:{FirstPort + 1},127.0.0.1:{FirstPort + 2}",
        Recursive = true,
    };

    /// <summary>A file with the addresses.</summary>
    public Option<string?> AddressFile { get; } = Recursive(TextOption(
        "--endpoints-file", "FILE", "Read the addresses from lines such as node0ip=127.0.0.1 and node0port=7001."));

    /// <summary>Its short form. Only the demo has it, because other commands take <c>-f</c> as data.</summary>
    public Option<string?> ShortAddressFile { get; } = TextOption("-f", "FILE", "Short for --endpoints-file.");

    /// <summary>The directory of a cluster on this machine, instead of addresses.</summary>
    public Option<string?> Data { get; } =
        Recursive(TextOption("--data", "DIR", "Use the cluster that 'cluster --data DIR' started."));

    /// <summary>The CA of the nodes' certificates, which turns TLS on.</summary>
    public Option<string?> CaFile { get; } =
        TlsFile("--cacert", Variables.CaFile, "CA of the nodes' certificates (PEM).");

    /// <summary>The client's certificate.</summary>
    public Option<string?> CertFile { get; } =
        TlsFile("--cert", Variables.CertFile, "This client's certificate (PEM).");

    /// <summary>The key of the client's certificate.</summary>
    public Option<string?> KeyFile { get; } = TlsFile("--key", Variables.KeyFile, "The private key of --cert (PEM).");

    /// <summary>The user, perhaps with the password.</summary>
    public Option<string?> User { get; } = Recursive(TextOption(
        "--user", "NAME[:PASSWORD]",
        "Log in as this user, and ask for a missing password. Ignores the name in --cert. "
        + $"Overrides {Variables.User}."));

    /// <summary>Whether the client's certificate has expired. Then silent nodes prove no outage.</summary>
    public bool HasExpiredCertificate { get; private set; }

    /// <summary>The number of the group. A node of the `serve` command has only group 0.</summary>
    public Option<int> Group { get; } =
        Recursive(NumberOption.Create("--group", "The group, if the nodes run several.", 0, 0, int.MaxValue));

    /// <summary>The time-out of one operation in seconds.</summary>
    public Option<int> Timeout { get; } = Recursive(NumberOption.Create(
        "--timeout", "Seconds until an operation gives up. For the demo: its first write only.", 10, 1, 86_400));

    /// <summary>Whether to change the members without checking that a majority of the new members answers.</summary>
    public Option<bool> Force { get; } = new("--force")
    {
        Description = "Make the change even if members that it needs do not answer. This can stop the cluster.",
        Recursive = true,
    };

    /// <summary>The option for the cluster id, with the same names in all commands.</summary>
    public static Option<string> ClusterId()
    {
        var cluster = new Option<string>("--cluster-id", "--cluster")
        {
            Description = $"The cluster's name. Overrides {Variables.ClusterId}.",
            HelpName = "ID",
            DefaultValueFactory = _ =>
                Variables.Read(Variables.ClusterId) ?? RaftKvClient.DefaultClusterId,
            Recursive = true,
        };
        cluster.Validators.Add(result =>
        {
            var (origin, name) = result.Tokens is [var token, ..]
                ? ("--cluster-id", token.Value)
                : (Variables.ClusterId, Variables.Read(Variables.ClusterId));
            if (name is not null && Startup.ClusterName.Problem(name) is { } problem)
                result.AddError($"{origin} {problem}");
        });
        return cluster;
    }

    /// <summary>The argument for a key.</summary>
    public static Argument<string> Key()
    {
        var key = Text("KEY", "The key.");
        key.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: "" }])
                result.AddError("KEY is empty.");
        });
        return key;
    }

    /// <summary>An argument that must be valid UTF-8.</summary>
    public static Argument<string> Text(string name, string description)
    {
        var text = new Argument<string>(name) { Description = description };
        text.Validators.Add(result => RequireText(result, name));
        return text;
    }

    /// <summary>An option that must be valid UTF-8.</summary>
    public static Option<string?> TextOption(string name, string helpName, string description)
    {
        var text = new Option<string?>(name) { HelpName = helpName, Description = description };
        text.Validators.Add(result => RequireText(result, name));
        return text;
    }

    /// <summary>Adds an error if the command line had bytes that are not UTF-8.</summary>
    public static void RequireText(SymbolResult result, string name)
    {
        // The runtime has already replaced such bytes by this character, so the original is lost.
        if (result.Tokens.Any(token => token.Value.EnumerateRunes().Contains(Rune.ReplacementChar)))
            result.AddError($"{name} is not UTF-8. To store other bytes, use `put --value-file`.");
    }

    /// <summary>Whether the user has given <see cref="Timeout"/>.</summary>
    public bool HasOwnTimeout(ParseResult parsed) => parsed.GetResult(Timeout) is { Implicit: false };

    /// <summary>Creates a Clerk for the nodes that the command line names.</summary>
    /// <exception cref="UsageException">There is no address, or one is malformed.</exception>
    public Clerk Connect(ParseResult parsed) =>
        Connect(parsed, options => options with
        {
            OperationTimeout = TimeSpan.FromSeconds(parsed.GetValue(Timeout)),
        });

    /// <summary>Creates a Clerk for the nodes that the command line names.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="change">Sets further options.</param>
    /// <exception cref="UsageException">There is no address, or one is malformed.</exception>
    public Clerk Connect(ParseResult parsed, Func<ClerkOptions, ClerkOptions> change)
    {
        var addresses = Addresses(parsed);
        var options = RaftKvClient.Options("", ClusterName(parsed)) with
        {
            Endpoints = addresses,
            Group = new GroupId(parsed.GetValue(Group)),
            Tls = Tls(parsed),
            Login = LoginOf(parsed),
        };
        try
        {
            return RaftKvClient.Connect(change(options));
        }
        catch (Exception unusable) when (unusable is IOException or FormatException or ArgumentException)
        {
            throw new UsageException(unusable.Message);
        }
    }

    /// <summary>Creates a Clerk that gives each server all the time for its first attempt.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="servers">The endpoints.</param>
    /// <param name="longest">Limits the time-out of the command line.</param>
    public Clerk ConnectOnce(ParseResult parsed, IReadOnlyList<string> servers, TimeSpan? longest = null)
    {
        var patience = TimeSpan.FromSeconds(parsed.GetValue(Timeout));
        if (patience > longest)
            patience = longest.Value;
        return Connect(parsed, options => options with
        {
            Endpoints = servers,
            AttemptTimeout = patience,
            Rpc = options.Rpc with { ConnectTimeout = patience },
        });
    }

    /// <summary>The addresses from the command line, the environment, a file, or the cluster in --data.</summary>
    /// <exception cref="UsageException">There is no address, or an address is malformed or listed twice.</exception>
    public IReadOnlyList<string> Addresses(ParseResult parsed)
    {
        Option[] sources = [Data, Endpoints, AddressFile, ShortAddressFile];
        if (Array.FindAll(sources, each => parsed.GetResult(each) is { Implicit: false }) is [var one, var other, ..])
            throw new UsageException($"Give either {one.Name} or {other.Name}.");
        if (parsed.GetValue(Data) is { } directory)
            return ClusterDirectory.Find(directory).Endpoints;
        if ((parsed.GetValue(AddressFile) ?? parsed.GetValue(ShortAddressFile)) is { } file)
            return _addressesInFile ??= EndpointsFile.Read(file);

        var addresses = RaftKvClient.Options(parsed.GetValue(Endpoints)!).Endpoints;
        var origin = parsed.GetResult(Endpoints) is { Implicit: false } ? "--endpoints" : Variables.Endpoints;
        if (addresses.Count == 0)
            throw new UsageException($"{origin} names no address.");
        if (addresses.CountBy(address => address).FirstOrDefault(some => some.Value > 1) is { Key: { } twice })
            throw new UsageException($"{origin} names {twice} twice.");
        try
        {
            foreach (var address in addresses)
                HostPort.ParseRemote(address);
        }
        catch (FormatException exception)
        {
            throw new UsageException($"{origin}: {exception.Message}");
        }

        return addresses;
    }

    /// <summary>The cluster's name, from the command line or of the cluster in --data.</summary>
    public string ClusterName(ParseResult parsed) =>
        parsed.GetValue(Data) is { } directory && parsed.GetResult(Cluster) is not { Implicit: false }
            ? ClusterDirectory.Find(directory).ClusterId
            : parsed.GetValue(Cluster)!;

    /// <summary>The login of <see cref="User"/>; null: none. The first call may ask for the password.</summary>
    /// <exception cref="UsageException">The name or the password is missing, or they are too long.</exception>
    public Login? LoginOf(ParseResult parsed)
    {
        var login = parsed.GetValue(User) ?? Variables.Read(Variables.User);
        if (_login is not null || login?.Split(':', 2) is not [var user, .. var given])
            return _login;
        if (user.Length == 0)
            throw new UsageException("--user has no name.");
        var password = given is [var text] ? text : PasswordInput.Read(user);
        return Encoding.UTF8.GetByteCount(user + password) <= Login.MaxBytes
            ? _login = new Login(user, password)
            : throw new UsageException($"The name and the password have more than {Login.MaxBytes} bytes.");
    }

    /// <summary>
    /// The certificates, from the command line or of the cluster in --data; null: no TLS. The first call warns of the
    /// end of the client's own, which a node would only log.
    /// </summary>
    public TlsOptions? Tls(ParseResult parsed)
    {
        var tls = TlsFiles(parsed);
        if (_hasCheckedCertificate || tls is not { CertFile.Length: > 0 })
            return tls;
        _hasCheckedCertificate = true;
        var now = DateTimeOffset.UtcNow;
        if (Certificates.ExpiryIn(tls.CertFile, now) is not { } expiry)
            return tls;
        HasExpiredCertificate = expiry.At < now;
        // A job that runs once a night must get the warning before it fails.
        expiry = expiry with { LeastNotice = TimeSpan.FromDays(2) };
        if ((expiry.Fault(now) ?? expiry.Warning(now)) is { } warning)
            parsed.InvocationConfiguration.Error.WriteLine(EscapedText.ForConsole($"This client's --cert: {warning}."));
        return tls;
    }

    private TlsOptions? TlsFiles(ParseResult parsed)
    {
        if (parsed.GetValue(Data) is { } directory
            && !Array.Exists([CaFile, CertFile, KeyFile], file => parsed.GetResult(file) is { Implicit: false }))
            return ClusterDirectory.Find(directory).Tls;
        var ca = parsed.GetValue(CaFile) ?? "";
        var cert = parsed.GetValue(CertFile) ?? "";
        var key = parsed.GetValue(KeyFile) ?? "";
        if (cert.Length > 0 != key.Length > 0)
            throw new UsageException("--cert and --key belong together: give both or none.");
        if (ca.Length > 0)
            return new TlsOptions { CaFile = ca, CertFile = cert, KeyFile = key };
        return cert.Length == 0
            ? null
            : throw new UsageException("--cert and --key need --cacert, the CA of the nodes' certificates.");
    }

    private static Option<string?> TlsFile(string name, string variable, string description) => new(name)
    {
        Description = $"{description} Overrides {variable}.",
        HelpName = "FILE",
        DefaultValueFactory = _ => Environment.GetEnvironmentVariable(variable),
        Recursive = true,
    };

    private static Option<T> Recursive<T>(Option<T> option)
    {
        option.Recursive = true;
        return option;
    }
}
