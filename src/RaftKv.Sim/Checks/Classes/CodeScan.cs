using System.Reflection;
using RaftKv.Classes;
using RaftKv.Classes.Json;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The fields and methods that a method uses, also through the other code of its assembly. For a class with a version,
/// it also follows virtual calls, static constructors, and calls into the other assemblies of the user.
/// </summary>
internal sealed class CodeScan
{
    /// <summary>The code of a [GeneratedRegex] is .NET's own, although it is in the user's assembly.</summary>
    private const string GeneratedRegexes = "System.Text.RegularExpressions.Generated";

    private readonly OrderedDictionary<MemberInfo, bool> _used = [];
    private readonly List<object> _literals = [];
    private readonly Assembly _assembly;
    private readonly UserCode? _code;
    private readonly IReadOnlyList<string> _excused;

    /// <param name="method">The method.</param>
    /// <param name="name">Its name in messages.</param>
    /// <param name="code">The user's code; null: only the method's own assembly.</param>
    /// <param name="excused">The types and methods that the scan does not enter.</param>
    public CodeScan(MethodBase method, string name, UserCode? code, IReadOnlyList<string> excused)
    {
        _code = code;
        _excused = excused;
        Name = name;
        _assembly = method.Module.Assembly;
        Visit(method);
    }

    /// <summary>The method in messages.</summary>
    public string Name { get; }

    /// <summary>The static fields that the user has declared. The compiler's own only cache constants.</summary>
    public IEnumerable<FieldInfo> StaticFields =>
        Fields.Where(one => one.IsStatic && IsOfUser(one) && !IsGenerated(one.DeclaringType!));

    public IEnumerable<FieldInfo> Fields => _used.Keys.OfType<FieldInfo>();

    /// <summary>
    /// The numbers and the words in the user's code and in its static fields; see <see cref="CodeConstants"/>.
    /// </summary>
    public IReadOnlyList<object> Constants => field ??=
    [
        .. _literals.Union(StaticFields.Where(one => one.IsInitOnly && !one.DeclaringType!.ContainsGenericParameters)
            .Select(one => CodeConstants.Of(one.GetValue(null))).OfType<object>()),
    ];

    /// <summary>The first place that <see cref="ProcessOrders"/> has found; null if there is none.</summary>
    public (string Method, string Use)? ProcessOrder { get; private set; }

    /// <summary>A member that reads the clock; null if there is none.</summary>
    public string? Clock => Find(
        "DateTime.get_Now", "DateTime.get_UtcNow", "DateTime.get_Today", "DateTimeOffset.get_Now",
        "DateTimeOffset.get_UtcNow", "Stopwatch.", "Environment.get_TickCount",
        _code is null ? "TimeProvider." : "TimeProvider.get_System");

    /// <summary>A member that reads the machine or the process; null if there is none.</summary>
    public string? Surroundings => _code is null ? null : Find(
        "Environment.Get", "Environment.Expand", "Environment.get_Machine", "Environment.get_User",
        "Environment.get_Process", "Environment.get_OS", "Environment.get_CurrentDirectory", "Environment.get_NewLine",
        "File.", "FileInfo.", "FileStream.", "Directory.", "Dns.", "HttpClient.", "Socket.", "Process.", "AppContext.",
        "IConfiguration.", "ConfigurationBinder.", "OperatingSystem.", "TimeZoneInfo.get_Local", "DateTime.ToLocalTime",
        "DateTimeOffset.ToLocalTime", "DateTimeOffset.get_LocalDateTime");

    /// <summary>A member that draws random numbers; null if there is none. A seeded generator repeats itself.</summary>
    public string? Chance => Find("Guid.NewGuid", "Guid.CreateVersion7", "RandomNumberGenerator.", "Random.get_Shared")
        ?? (Methods.Any(IsSeededRandom) ? null : Find("Random."));

    /// <summary>A hash function whose results differ between processes; null if there is none.</summary>
    public string? ProcessHash => Find("String.GetHashCode", "Object.GetHashCode", "HashCode.");

    /// <summary>A member that reads the rules of a time zone from the machine; null if there is none.</summary>
    public string? TimeZone => Find(
        "TimeZoneInfo.FindSystem", "TimeZoneInfo.TryFindSystem", "TimeZoneInfo.GetSystem", "TimeZoneInfo.TryConvert",
        "TimeZoneInfo.ConvertTimeBySystem");

    /// <summary>A member that orders strings by a culture; null if there is none.</summary>
    public string? CultureOrder => Methods.Where(CultureOrders.Include).Select(NameOf).FirstOrDefault();

    /// <summary>Whether the method lists the items of a collection, or hands them to code that does.</summary>
    public bool Enumerates => Methods.Any(method => method.Name is "GetEnumerator" or "CopyTo" or "RemoveWhere"
        || method.GetParameters().Any(parameter => parameter.ParameterType.Name == typeof(IEnumerable<>).Name));

    private IEnumerable<MethodBase> Methods => _used.Keys.OfType<MethodBase>();

    private static bool IsGenerated(Type type) => type.Name.StartsWith('<');

    private static string NameOf(MethodBase method) =>
        $"{method.DeclaringType!.Name.Split('`')[0]}.{method.Name}"
            .Replace(".get_", ".", StringComparison.Ordinal).Replace("..ctor", "", StringComparison.Ordinal);

    private static bool IsSeededRandom(MethodBase method) =>
        method is { IsConstructor: true, DeclaringType.FullName: "System.Random" } && method.GetParameters().Length > 0
        || (method.DeclaringType == typeof(Replicated) && method.Name == $"get_{nameof(Replicated.Random)}");

    /// <summary>Finds a method of .NET whose type and name begin with one of some texts.</summary>
    private string? Find(params string[] beginnings) => Methods
        .Where(method => Shape.IsOfFramework(method.DeclaringType!))
        .Select(method => $"{method.DeclaringType!.Name}.{method.Name}")
        .FirstOrDefault(name => beginnings.Any(beginning => name.StartsWith(beginning, StringComparison.Ordinal)))
        ?.Replace(".get_", ".", StringComparison.Ordinal).Replace("..ctor", "", StringComparison.Ordinal);

    private bool IsOfUser(MemberInfo member) =>
        _code?.Enter(member.Module.Assembly) ?? member.Module.Assembly == _assembly;

    /// <summary>What may run because of a member, although no instruction names it.</summary>
    private IEnumerable<MethodBase> ImpliedBy(MemberInfo member) => member switch
    {
        _ when _code is null => [],
        FieldInfo { IsStatic: true, DeclaringType.TypeInitializer: { } initializer } => [initializer],
        ConstructorInfo => UserCode.CallbacksOf(member.DeclaringType!),
        MethodInfo { IsVirtual: true, IsFinal: false } method => _code.OverridesOf(method),
        _ => [],
    };

    private void Visit(MemberInfo member)
    {
        if (member.DeclaringType?.Namespace == GeneratedRegexes)
            return;
        var type = member.DeclaringType?.Name.Split('`')[0];
        var name = $"{type}.{member.Name.Replace("get_", "", StringComparison.Ordinal)}";
        if (_excused.Contains(type) || _excused.Contains(name) || !_used.TryAdd(member, true) || !IsOfUser(member))
            return;
        foreach (var implied in ImpliedBy(member))
            Visit(implied);
        if (member is not MethodBase method)
            return;
        var code = Instruction.AllOf(method);
        // A static constructor has the constants of other methods, too.
        if (method is not ConstructorInfo { IsStatic: true })
            _literals.AddRange(CodeConstants.In(code));
        if (ProcessOrder is null && ProcessOrders.FindIn(method, code, IsOfUser) is { } use)
            ProcessOrder = (IsGenerated(method.DeclaringType!) || method.Name.StartsWith('<') ? Name : name, use);
        var members = code.Select(instruction => instruction.Operand).OfType<MemberInfo>().ToList();
        // The stopwatch of a metric is harmless. If its time reached the state, the servers would show it.
        if (_code is not null && members.Exists(used => used.DeclaringType?.Namespace == "System.Diagnostics.Metrics"))
            members.RemoveAll(used => used.DeclaringType?.Name == "Stopwatch");
        members.ForEach(Visit);
        // The body of an iterator is in a class of the compiler.
        if (method.IsConstructor && IsGenerated(method.DeclaringType!)
            && method.DeclaringType!.GetMethod("MoveNext", BindingFlags.Instance | BindingFlags.NonPublic) is { } body)
            Visit(body);
    }
}
