using RaftKv.Wire.Protocol;

namespace RaftKv.Torture.Loads;

/// <summary>Generates the loads from the product's own tables, so that no method can be without one.</summary>
internal static class LoadTable
{
    /// <summary>The recipes of all methods. A page needs none.</summary>
    public static IEnumerable<Recipe> Recipes =>
        [.. KeyRecipes.All, .. LeaseRecipes.All, .. ClusterRecipes.All, .. UserRecipes.All, .. ClerkRecipes.All];

    /// <summary>Creates a load for each recipe of each method, in each protocol that serves the method.</summary>
    /// <param name="member">A member, which knows its routes.</param>
    /// <param name="recipes">The recipes.</param>
    /// <exception cref="InvalidDataException">A method has no recipe, or a recipe has no method.</exception>
    public static List<Load> Generate(LocalMember member, IEnumerable<Recipe> recipes)
    {
        var pages = PathsOf(member, "GET").ToList();
        var byMethod = recipes.Concat(pages.Select(ClusterRecipes.ForPage)).ToLookup(recipe => recipe.Method);
        List<Route> routes =
        [
            .. PathsOf(member, "gRPC").Select(path => new Route(NameOf(path), Transport.Grpc, path)),
            .. JsonRoutesOf(member),
            .. pages.Select(path => new Route(path, Transport.Page, path)),
            .. ClerkMethods().Select(method => new Route(method, Transport.Clerk, Path: "")),
        ];
        var methods = routes.Select(route => route.Method).ToList();
        var methodsWithRecipe = byMethod.Select(group => group.Key).ToList();
        if (methods.Except(methodsWithRecipe).ToList() is [_, ..] missing)
            throw new InvalidDataException($"Add a recipe to tools/Torture/Loads for {string.Join(", ", missing)}.");
        if (methodsWithRecipe.Except(methods).ToList() is [_, ..] unknown)
            throw new InvalidDataException($"No member serves {string.Join(", ", unknown)}. Remove the recipe.");
        return [.. from route in routes
                   from recipe in byMethod[route.Method]
                   // In JSON, each call of any recipe has its own connection.
                   where recipe.Connections is null || route.Transport != Transport.Json
                   where !recipe.UsesGzip || route.Transport == Transport.Grpc
                   select new Load(recipe, route.Transport, route.Path)];
    }

    private static IEnumerable<string> PathsOf(LocalMember member, string kind) =>
        member.Routes.Select(route => route.Split(' ')).Where(words => words[0] == kind).Select(words => words[1]);

    /// <summary>Further paths of a method are only other names for it.</summary>
    private static IEnumerable<Route> JsonRoutesOf(LocalMember member) =>
        from method in member.Methods
        where method.JsonPaths.Length > 0
        select new Route(NameOf(method.Path), Transport.Json, $"/v3/{method.JsonPaths[0]}");

    /// <summary>Removes the package from a path such as <c>/etcdserverpb.KV/Range</c>.</summary>
    private static string NameOf(string path) => path[(path.LastIndexOf('.') + 1)..];

    private static IEnumerable<string> ClerkMethods() =>
    [
        .. Enum.GetValues<Request.Types.Operation>().Except([Request.Types.Operation.Unspecified])
            .Select(operation => $"Clerk/{operation}"),
        .. Administration.Descriptor.Fields.InDeclarationOrder()
            .Select(field => $"Administration/{field.PropertyName}"),
    ];

    private sealed record Route(string Method, Transport Transport, string Path);
}
