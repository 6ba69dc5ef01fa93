using System.Reflection;
using System.Runtime.InteropServices;

namespace RaftKv.Sim.World;

/// <summary>Finds private members of .NET, and collects the names of those that are gone.</summary>
/// <remarks>A missing member is null. Call <see cref="RequireAll"/> before you use any.</remarks>
internal sealed class MemberLookup
{
    private const BindingFlags Any =
        BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly List<string> _missing = [];

    /// <summary>The error for a runtime that differs from what the simulator expects.</summary>
    public static PlatformNotSupportedException Changed(string difference) => new(
        $"This simulator cannot run on {RuntimeInformation.FrameworkDescription}, because {difference}. Your code is "
        + "not the cause. Update RaftKv.Sim.Engine, or run the test on the version of .NET that it was built for.");

    public Type Type(string name) => Note(System.Type.GetType(name), name.Split(',')[0]);

    public FieldInfo Field(Type? type, string name) => Of(type, name, each => each.GetField(name, Any));

    public MethodInfo Method(Type? type, string name) => Of(type, name, each => each.GetMethod(name, Any));

    /// <summary>Looks for members of any kind, whose names are separated by spaces.</summary>
    public void Members(Type? type, string names)
    {
        foreach (var name in names.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            Of(type, name, each => each.GetMember(name, Any).FirstOrDefault());
    }

    /// <exception cref="PlatformNotSupportedException">Some members are missing.</exception>
    public void RequireAll()
    {
        if (_missing.Count > 0)
            throw Changed($"that runtime lacks the private members {string.Join(", ", _missing)}");
    }

    /// <summary>A missing type has been noted already.</summary>
    private T Of<T>(Type? type, string name, Func<Type, T?> find)
        where T : MemberInfo => type is null ? null! : Note(find(type), $"{type.Name}.{name}");

    private T Note<T>(T? member, string name)
        where T : MemberInfo
    {
        if (member is null)
            _missing.Add(name);
        return member!;
    }
}
