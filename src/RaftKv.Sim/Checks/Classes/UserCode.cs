using System.Reflection;
using RaftKv.Classes;

namespace RaftKv.Sim.Checks;

/// <summary>The assemblies that a class brings along, and the methods that a virtual call may reach in them.</summary>
internal sealed class UserCode(Type root)
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly Dictionary<Assembly, Type[]> _types = new() { [root.Assembly] = TypesOf(root.Assembly) };

    /// <summary>Whether an assembly is the user's. From now on, virtual calls may reach its types.</summary>
    public bool Enter(Assembly assembly)
    {
        if (_types.ContainsKey(assembly))
            return true;
        if (assembly == typeof(Replicated).Assembly
            || assembly.GetName().Name!.Split('.')[0] is "System" or "Microsoft")
            return false;
        _types.Add(assembly, TypesOf(assembly));
        return true;
    }

    /// <summary>The overrides and implementations of a method.</summary>
    public MethodInfo[] OverridesOf(MethodBase method)
    {
        var owner = DefinitionOf(method.DeclaringType!);
        var isOfRoot = owner.IsClass && Derives(root, owner);
        return
        [
            .. from type in _types.Values.SelectMany(types => types)
               where Derives(type, owner) && (!isOfRoot || Derives(root, type))
               from other in VirtualMethodsOf(type)
               where other.Name.Split('.')[^1] == method.Name
                   && other.GetParameters().Length == method.GetParameters().Length
               select other,
        ];
    }

    /// <summary>The methods through which .NET calls back into an object, except for its hash code.</summary>
    public static IEnumerable<MethodInfo> CallbacksOf(Type type) => VirtualMethodsOf(type).Where(
        method =>
            method.Name.Split('.')[^1] is "Compare" or "CompareTo" or "GetEnumerator" or "Dispose" or "GetUtcNow");

    private static IEnumerable<MethodInfo> VirtualMethodsOf(Type type) =>
        type.GetMethods(Declared).Where(method => method is { IsVirtual: true, IsAbstract: false });

    private static bool Derives(Type? type, Type definition) => type is not null
        && (type.GetInterfaces().Append(type).Any(one => DefinitionOf(one) == definition)
            || Derives(type.BaseType, definition));

    private static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    private static Type[] TypesOf(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException partly)
        {
            return [.. partly.Types.OfType<Type>()];
        }
    }
}
